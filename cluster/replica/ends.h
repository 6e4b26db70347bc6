// How values end without a write of their key: they expire, or FLUSHDB comes after them.
#pragma once

#include <cstdint>

#include "storage/collection/liveness.h"
#include "storage/object.h"

namespace cartwheel {

// When the sibling's value ends, 0: never.
inline int64_t EndOf(const Object& object, const Sibling& sibling) {
  return sibling.kind == Kind::kValue ? object.ExpiryOf(sibling) : 0;
}

// Whether FLUSHDB came after all versions in the object.
inline bool AllFlushed(const Object& object, uint64_t flushed_before) {
  const bool empty = object.siblings.empty() && !object.elements;
  return !empty && object.LatestTime() < flushed_before;
}

}  // namespace cartwheel
