// Shown: how clients see the stored siblings. They see siblings that count from one base as one
// number (storage/counter/counter.h). Every other sibling is a version of its own.
#pragma once

#include "storage/counter/counter.h"
#include "storage/object.h"

namespace cartwheel {

// Whether clients see this sibling as a version: it is live, and has no newer twin.
bool IsShown(const Object& object, const Sibling& sibling, const View& view);

// Unites the siblings that count from one base. The newest stays, and gets the others' extra parts
// and their shared expiry. A write that replaces the result replaces them all. Never store the
// result: two nodes would unite them in different ways.
void UniteCounters(Object* object, const View& view);

// The counter that an INCR of this number continues. Nothing if the value cannot be added up.
Boxed<Counter> CounterOf(const Sibling& number);
// The counter for the first INCR of a key. If an earlier number has expired, a node whose clock is
// behind may still add to it. The new base keeps the two apart.
Counter NewCounter(const Object& object, const View& view);

}  // namespace cartwheel
