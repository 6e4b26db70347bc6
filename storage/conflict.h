// Conflicts: a string is in conflict if DYN.GET would show two or more different values. Equal
// values are no conflict, and neither are the versions of one number (storage/shown.h).
#pragma once

#include <string_view>

#include "storage/object.h"

namespace cartwheel {

// The default view lets no value expire, so the answer depends on the record alone. A key that also
// holds elements never counts, because the head of a paged record does not show its siblings.
bool IsInConflict(const Object& object, const View& view = {});

// Gives the values of the object's outline stand-ins for their bytes, if there are several. Equal
// values get equal stand-ins, so an outline tells a conflict without the bytes.
void AddStandIns(const Object& object, Object* outline);
// IsInConflict for an encoded object, or for an outline. Values without stand-ins count as
// different: releases before 0.5.0 wrote none.
bool ShowsConflict(std::string_view encoded, bool is_outline);

}  // namespace cartwheel
