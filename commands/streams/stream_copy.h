// Copies a stream with its groups, for COPY, RENAME and MOVE.
//
// The head, the groups and the pending entries name events of their key. In another key those dots
// mean nothing. A copy into another slot does not even know its own dots, because the home mints
// them later. So the copy names no events at all.
#pragma once

#include "storage/collection/collection.h"

namespace cartwheel {

// `to` must be empty.
void CopyStream(Collection* from, Collection* to);

}  // namespace cartwheel
