// Orphans: copies whose origin another write has replaced (storage/origin.h). An orphan's value is
// gone, and only its increments count. A merge marks it, and the mark never goes.
#pragma once

#include "storage/object.h"

namespace cartwheel {

inline bool HasCopies(const Object& object) {
  for (const Sibling& sibling : object.siblings) {
    if (sibling.origin) return true;
  }
  return false;
}

// Before a merge: marks the copies of each side whose origins the other side has replaced.
void MarkOrphans(Object* one, Object* other);
// Before a write with that context: marks the copies whose origins it replaces.
void MarkOrphans(const CausalContext& given, Object* object);
// After either: makes tombstones of the orphans that have no increment left. A number from nothing
// has no value of its own either, so it goes in the same way.
void EmptyOrphans(Object* object);

// The parts that belong to the key. An expiry or a flush cuts those of its version.
Counter SharedPartsOf(const Object& object, const View& view);

}  // namespace cartwheel
