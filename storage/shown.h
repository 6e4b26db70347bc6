// Shown: what clients see of the siblings that are stored. Siblings that count on from one base are
// one number to them (storage/counter/counter.h). All others are versions of their own.
#pragma once

#include "storage/counter/counter.h"
#include "storage/object.h"

namespace cartwheel {

// Whether clients see this sibling of the object as a version: it lives, and no newer twin stands
// for it.
bool IsShown(const Object& object, const Sibling& sibling, const View& view);

// Makes one sibling of those that count on from one base: the newest, with what the others have
// more, and with the expiry that they share. What replaces the result replaces them all. Never for
// what is stored: two nodes would unite them in different ways.
void UniteCounters(Object* object, const View& view);

// The counter that an INCR of this number goes on with. Nothing if the value cannot be added up.
Boxed<Counter> CounterOf(const Sibling& number);
// The counter that the first INCR of a key begins with. If an earlier number has expired, a node
// whose clock is behind may still count on in that one. The new base keeps the two apart.
Counter NewCounter(const Object& object, const View& view);

}  // namespace cartwheel
