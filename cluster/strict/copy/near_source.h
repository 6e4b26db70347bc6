// NearSource chooses the replica of this site from which a far follower copies first, so that a
// database crosses the link once. The follower asks each other replica in turn. It waits for one
// that still copies only if that has a lower id, so no two wait for each other.
#pragma once

#include <algorithm>

#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

// Returns the live replica with the next id above `after`, or 0.
inline NodeId NextNearSource(const Group& group, NodeId after) {
  NodeId next = 0;
  for (const NodeId node : group.context()->HoldersOf(group.slot())) {
    if (node <= after || node == group.self() || !group.context()->liveness.IsAlive(node)) continue;
    next = next == 0 ? node : std::min(next, node);
  }
  return next;
}

}  // namespace cartwheel::strict
