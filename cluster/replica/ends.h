// A value can end without a write of its key: it expires, or a FLUSHDB follows it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/collection/liveness.h"
#include "storage/key.h"
#include "storage/object.h"

namespace cartwheel {

inline constexpr int64_t kNoEnd = INT64_MAX;

// A collection that its home should delete.
struct EndedKey {
  Key key;
  int64_t expired_at_ms = 0;  // 0: its elements were removed
};

// When the sibling's value ends, 0: never.
inline int64_t EndOf(const Object& object, const Sibling& sibling) {
  return sibling.kind == Kind::kValue ? object.ExpiryOf(sibling) : 0;
}

// The first wall time at which the expiry sweep has work to do on the object.
inline int64_t FirstEndOf(const Object& object) {
  if (LacksTombstone(object)) return 0;
  int64_t first_ms = kNoEnd;
  const auto note = [&first_ms](int64_t end_ms) {
    if (end_ms != 0) first_ms = std::min(first_ms, end_ms);
  };
  if (object.elements) note(KeyExpiryOf(*object.elements));
  for (const Sibling& sibling : object.siblings) note(EndOf(object, sibling));
  return first_ms;
}

// Whether FLUSHDB came after all versions in the object.
inline bool AllFlushed(const Object& object, uint64_t flushed_before) {
  const bool empty = object.siblings.empty() && !object.elements;
  return !empty && object.LatestTime() < flushed_before;
}

}  // namespace cartwheel
