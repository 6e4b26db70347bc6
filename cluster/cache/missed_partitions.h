// Finds the partitions in which a node of a cache may have missed writes, because it was no replica
// for a while. The node must not trust its copies there, and must get the keys from its peers.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/shared/known_ring.h"

namespace cartwheel {

// Returns those that `node` holds now, ascending. `before` is the last ring that the node knew, or
// nullptr if it knew none.
std::vector<uint32_t> MissedPartitions(const Ring* before, const KnownRing& now, NodeId node);

}  // namespace cartwheel
