// A value can end without a write of its key: it expires, or a FLUSHDB follows it.
#pragma once

#include <cstdint>

#include "storage/key.h"
#include "storage/object.h"

namespace cartwheel {

// A collection that its home should delete.
struct EndedKey {
  Key key;
  int64_t expired_at_ms = 0;  // 0: its elements were removed
};

// Whether FLUSHDB came after all versions in the object.
inline bool AllFlushed(const Object& object, uint64_t flushed_before) {
  const bool empty = object.siblings.empty() && !object.elements;
  return !empty && object.LatestTime() < flushed_before;
}

}  // namespace cartwheel
