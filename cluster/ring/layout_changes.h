// The changes of a ClusterState that concern the layout of a database, as pure functions.
#pragma once

#include "cluster/ring/state_changes.h"

namespace cartwheel {

// Checks that the database may be closed, to get that layout.
Result<void> MayChangeLayout(const ClusterState& state, uint32_t db, bool together);
// A new layout needs MayChangeLayout for the state before the closing.
ClusterState WithLayoutChange(const ClusterState& state, const LayoutChange& change,
                              const Author& author);
// For WithBranch: takes the layouts that `other` has changed later.
void AddLayouts(const ClusterState& other, ClusterState* joined);

}  // namespace cartwheel
