// State rules: pure functions that decide whether a node may adopt a cluster state. States arrive
// by gossip, with a join, or in the register. Their senders may be mistaken, or lie.
//
// The rules allow the changes of cluster/ring/state_changes.h. They do not recompute placements,
// because another version of Cartwheel may place differently.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// Checks the state by itself, and names the first defect. It is safe to build anything from a sound
// state. DecodeState returns only sound states.
Result<void> CheckSound(const ClusterState& state);

// AWAY with FORCE keeps silent nodes as members, so they may miss several forced rings. Returns
// whether `next` is a later state of such a ring: its history has the last change of `known`.
bool DescendsFrom(const ClusterState& known, const ClusterState& next);
// Whether `other` has removed the node from a ring of several sites, even if both have gone apart.
bool RemovesFromSites(const ClusterState& known, const ClusterState& other, NodeId node);

// Checks that a node may go from `known` (ring_id 0: no ring) to `next`. Both must be sound. Within
// one ring and the rings forced from it, valid changes must lead from `known` to `next`. An
// unrelated ring cannot be checked that way. A new flush may name no time after `latest_ms`.
Result<void> CheckFollows(const ClusterState& known, const ClusterState& next, int64_t latest_ms);

// For a state that does not follow: checks that both states are of one ring and share a change. A
// node may then join them without loss (WithBranch in cluster/ring/state_changes.h).
Result<void> CheckBranches(const ClusterState& known, const ClusterState& other, int64_t latest_ms);

}  // namespace cartwheel
