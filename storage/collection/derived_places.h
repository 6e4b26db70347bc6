// The places of an element in a collection's derived orders: by score, and by deadline.
#pragma once

#include "storage/collection/elements.h"

namespace cartwheel {

// Reads the pages in which the change would move the element. If a cold one interrupts this,
// nothing has changed yet. Undoing a change that has begun would have to wait for that page.
void ReadDerivedPlaces(const Elements& elements, const Elements::Located& old, const Element& next);

}  // namespace cartwheel
