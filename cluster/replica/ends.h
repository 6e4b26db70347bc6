// A value can end without a write of its key: it expires, or a FLUSHDB follows it.
#pragma once

#include <cstdint>

#include "storage/collection/liveness.h"
#include "storage/key.h"
#include "storage/object.h"

namespace cartwheel {

// A key that has expired, or a collection that its home should delete.
struct EndedKey {
  Key key;
  int64_t expired_at_ms = 0;  // 0: its elements were removed
};

// When the key has expired. 0 if it has not, or if its value is emptied or flushed.
inline int64_t ExpiredAt(const Object& object, const View& view) {
  if (!HoldsValue(object) || IsAlive(object, view)) return 0;
  const int64_t at_ms = KeyExpiryOf(object);
  return at_ms > 0 && IsAlive(object, {at_ms - 1, view.flushed_before}) ? at_ms : 0;
}

// An older expiry is no news. Nodes remember the announced ones for longer.
inline constexpr int64_t kRecentExpiryMs = 30'000;

// The view by which a replica empties a version that arrives. If a string has expired recently, its
// last values stay for the sweep, which announces no emptied ones.
inline View BeforeRecentExpiry(const Object& object, const View& view) {
  const int64_t at_ms = HasCollection(object) ? 0 : ExpiredAt(object, view);
  const bool is_recent = at_ms != 0 && at_ms >= view.wall_ms - kRecentExpiryMs;
  return is_recent ? View{at_ms - 1, view.flushed_before} : view;
}

// Whether FLUSHDB came after all versions in the object.
inline bool AllFlushed(const Object& object, uint64_t flushed_before) {
  const bool empty = object.siblings.empty() && !object.elements;
  return !empty && object.LatestTime() < flushed_before;
}

}  // namespace cartwheel
