// Gives a ClusterState the placements that its members and settings ask for. These functions are
// parts of a change (cluster/ring/state_changes.h), so they leave the epoch as it is.
#pragma once

#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// These three take a state without sites, or the view of one site.
Placement WantedPlacement(const ClusterState& state);
// Whether the last placement has the wanted seats, copies and strategy.
bool IsPlanned(const ClusterState& state);
// Ends the motion. The joining members that have a seat become normal.
void Settle(ClusterState* state, Placement placement);

// Plans the targets of all sites, after a change of members, zones, weights, N, copies or strategy.
void Replan(ClusterState* state);

}  // namespace cartwheel
