// Liveness: which elements of a key are live, and until when. The expiry belongs to the key, so its
// elements end together. A concurrent DEL may leave elements without the key's expiry. Each then
// ends at the time that it noted when it was written.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/collection/elements.h"
#include "storage/collection/events.h"
#include "storage/object.h"

namespace cartwheel {

// The answers of TYPE. The collections have the same numbers as in ElementKind.
enum class KeyType : uint8_t {
  kNone = 0,
  kHash = 1,
  kSet = 2,
  kSortedSet = 3,
  kList = 4,
  kStream = 5,
  kString = 6,
  kJson = 7,
  kBloom = 8,
};
inline constexpr auto kLastKeyType = KeyType::kBloom;

// "hash", "none"
std::string_view NameOf(KeyType type);

// The type of the key's newest live version. Of a rooted kind, only the root counts.
KeyType TypeOf(const Object& object, const View& view);

inline bool IsAlive(const Object& object, const View& view) {
  return TypeOf(object, view) != KeyType::kNone;
}

// When the last element ends, 0: never. Among concurrent EXPIREs the latest expiry wins. Any expiry
// beats none.
int64_t KeyExpiryOf(const Elements& elements);
// The same if no missing event ever arrives: elements that hang on a root do not count.
int64_t RootExpiryOf(const Elements& elements);
// KeyExpiryOf for encoded elements, if the key's own expiry decides. That needs no other element.
std::optional<int64_t> OwnExpiryOf(const Elements::Ends& ends);
// The same for a collection, or for a string's newest version.
inline int64_t KeyExpiryOf(const Object& object) {
  if (HasCollection(object)) return KeyExpiryOf(*object.elements);
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.is_orphan() || sibling.kind == Kind::kValue) return sibling.expires_at_ms;
  }
  return 0;
}

// A quick test that no flush and no expiry of the key has ended any element.
bool SurelyAllLive(const View& view, const Elements& elements);
// Whether DropEnded may find something.
bool SomeMayHaveEnded(const View& view, const Elements& elements);
// Drops the entries that have ended, except those that end with the key. Returns the latest time at
// which one of them expired, or 0. Without `events` the object must not be stored: only an event
// may end an entry that a replica has seen.
int64_t DropEnded(const View& view, Object* object, Events* events);

}  // namespace cartwheel
