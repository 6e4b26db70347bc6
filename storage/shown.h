// Shown: how clients see the stored siblings. Siblings that build on one base are one version
// (storage/origin.h). The first number among the versions gets all increments that no reset has
// seen (storage/counter/counter.h).
#pragma once

#include <absl/container/inlined_vector.h>

#include "storage/counter/counter.h"
#include "storage/object.h"

namespace cartwheel {

// Whether clients see this sibling as a version: it is live, and has no newer twin.
bool IsShown(const Object& object, const Sibling& sibling, const View& view);

// All siblings in the order in which clients see them: the latest origin first.
absl::InlinedVector<const Sibling*, 1> InShownOrder(const Object& object);

// Whether UniteSiblings would leave the object as it is.
inline bool IsUnited(const Object& object) {
  return object.siblings.empty() ||
         (object.siblings.size() == 1 && !object.siblings[0].is_orphan());
}

// False if the siblings are plain writes, which UniteSiblings leaves as they are.
bool MayUnite(const Object& object);

// Leaves one sibling for each version. It has the newest dot, the shared expiry, and the number
// that clients see. A write that replaces the result replaces them all. Never store the result:
// two nodes would unite them in different ways.
void UniteSiblings(Object* object, const View& view);

// How many versions with a value the siblings are. Orphans are none.
size_t CountVersions(const Object& object);

// The counter that an INCR of this number continues. Nothing if the value cannot be added up.
Boxed<Counter> CounterOf(const Sibling& number);
// The counter for the first INCR of a key. If an earlier number has expired, a node whose clock is
// behind may still add to it. The new base keeps the two apart. So it does after a DEL.
Counter NewCounter(const Object& object, const View& view);

}  // namespace cartwheel
