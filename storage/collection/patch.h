// Patch: what programs have changed in a chunked string (storage/collection/chunks.h). It names the
// version that it was made from. A replica that has this parent builds the new version itself, and
// merges that like any object. Patches exist only in a round's writes.
//
//   patch := 0xff 0xff 0xff 0xff 0x7e hash:fixed64 size:varint head:bytes
//            node:fixed64 birth:fixed64 counter:varint { offset:varint bytes }*
//
// It begins as an offer does (storage/collection/parts.h). `head` is the new object without its
// chunks. Then follow the parent's dot, and the edits in their order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/collection/chunks.h"
#include "storage/collection/events.h"

namespace cartwheel {

// A patch changes or adds this many bytes at most. A replica applies it in one step.
inline constexpr uint64_t kMostPatchBytes = 4 << 20;

inline constexpr std::string_view kPatchMagic = "\xff\xff\xff\xff\x7e";
inline bool IsPatch(std::string_view bytes) { return bytes.starts_with(kPatchMagic); }

struct StringChange {
  // The old value, unless it is in the object's chunks. It may be a view of the object.
  std::optional<std::string_view> plain;
  std::span<const StringEdit> edits;
  uint64_t length = 0;  // at least the old one. No edit ends behind it.
  int64_t expires_at_ms = 0;
  bool is_copy = false;  // only the expiry of the object's one sibling changes
};

// An event that replaces all versions by a chunked string. The object holds no collection.
void ChangeString(const StringChange& change, WorkMeter* meter, Object* object, Events* events);

// Whether the events end with a string, and no patch can carry it.
bool NeedsWholeString(const Events& events);
// For events whose delta is chunked. `hash` is the new version's.
std::string EncodePatch(uint64_t hash, const Events& events);

class Patch {
 public:
  // The result keeps a view of the bytes.
  static std::optional<Patch> Decode(std::string_view bytes);

  uint64_t hash() const { return hash_; }
  const Object& head() const { return head_; }
  // An object with the chunks that Apply will change, or at least the first ones.
  Object Changed() const;
  // Turns the parent into the new version. Returns false for any other object, or if a page is
  // lost. The object is then unusable.
  [[nodiscard]] bool Apply(Object* object) const;

 private:
  uint64_t hash_ = 0;
  Object head_;
  Dot parent_;
  std::string_view edits_;
};

}  // namespace cartwheel
