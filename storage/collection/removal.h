// Removal: what stays of a field or member that has had increments. Its
// *tombstone* is a hidden entry with the value 0, whose parts are all cut. It merges like any
// entry. So if another side goes on counting, only the new increments show
// (docs/internals/removals.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/collection/events.h"
#include "storage/object.h"

namespace cartwheel {

// The deletion of a hash or sorted set with more elements leaves no tombstones.
inline constexpr size_t kMostElementTombstones = 10'000;
// How long a key without a value keeps its elements, at least.
inline constexpr int64_t kRemnantsStayMs = 10'000;

// The base of a tombstone, and of the numbers that grow from it. `written` is the time of the
// removed number's origin.
constexpr uint64_t BaseAfterRemoval(uint64_t written) { return ~written; }

// The entry that replaces a removed element, without dot and time. Nothing if it has no increments.
std::optional<Entry> TombstoneOf(ElementKind kind, const Element& removed);

// Call it after a write at `key`. If there are many tombstones, events remove up to two.
void TrimTombstones(ElementKind kind, const ElementKey& key, Object* object, Events* events);

// The tombstones that outlast the deletion of a whole key.
class ElementTombstones {
 public:
  ElementTombstones() = default;
  // That node deletes the key at that time. This is never interrupted, and leaves out what is not
  // in memory.
  ElementTombstones(const Object& deleted, uint64_t minter, uint64_t time);

  bool empty() const { return kept_.empty(); }
  // Each takes a dot, from `next` on. The object is the result of the deletion. An element that
  // has survived it gets none. `delta` gets them, too, unless it is nullptr.
  void MoveInto(Object* object, Dot* next, Object* delta = nullptr);

 private:
  struct Kept {
    ElementName name;
    Entry entry;
  };
  void KeepLatest(std::vector<Kept> older, size_t most);

  std::vector<Kept> kept_;
};

// A key may have no value, and still have tombstones, a value's start, or elements without their
// root. Returns when its home may delete these remnants, and 0 for any other key.
int64_t RemnantsEndOf(const Object& object);

}  // namespace cartwheel
