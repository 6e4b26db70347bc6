// Merges objects that have elements. The rule is that of strings, element by element. An entry
// survives if both sides have it, or if the side that lacks it has never heard of its dot.
#pragma once

#include "storage/object.h"

namespace cartwheel {

// MergeInto (storage/object.h) calls this if one of the two objects has elements.
void MergeCollections(Object* mine, Object&& theirs);

// All events that the object has seen anywhere.
CausalContext SeenIn(const Object& object);
// How many elements differ between two copies of a key.
size_t DifferentElements(const Boxed<Elements>& a, const Boxed<Elements>& b);
// Whether the object's context has all events that the other object has seen. The home of a key
// asks this before it runs a program.
bool LacksNothing(const Object& object, const Object& other);
// Whether the object may just keep its elements when it merges the other. It reads no element of a
// copy without strays.
bool NeedsNoMerge(const Object& object, const Object& other);
// Whether a merge may just replace my elements with theirs.
bool MayTakeElementsOf(const Object& theirs, const Object& mine);

}  // namespace cartwheel
