// When a ring may change its placement's strategy, and which weights `placement arcs` allows.
// Each site has its own arcs, so only the weights within a site must be equal. Leaving members have
// no arc, and do not count.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// Whether one ring can have both strategies in its life.
inline bool MayAlternate(PlacementStrategy a, PlacementStrategy b) {
  return (a == PlacementStrategy::kTokens) == (b == PlacementStrategy::kTokens);
}
Result<void> MayTakePlacement(const ClusterState& state, PlacementStrategy wanted);
// The warning for a node whose option `placement` differs from its ring's.
std::string OtherPlacementHolds(PlacementStrategy option, PlacementStrategy ring);

// The weight that the node must have in that site, in thousandths. 0: any.
uint32_t RequiredWeight(const ClusterState& state, std::string_view site, NodeId node);
Result<void> CheckWeight(uint32_t weight, uint32_t required);
// The weight that the ring gives a member which comes back with these options.
uint32_t GrantedWeight(const ClusterState& state, const Member& wanted);

}  // namespace cartwheel
