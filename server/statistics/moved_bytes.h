// MovedBytes: estimates the bytes that a planned change would move, from this node's counts of keys
// and a sample of its records. The loop's thread only.
#pragma once

#include <cstdint>

#include "cluster/ring/plan.h"
#include "server/execution/server.h"

namespace cartwheel {

struct MovedBytes {
  // An unseen partition counts as an average one, without the databases that stay together.
  uint64_t all = 0;
  // Of the partitions whose first live replica is this node. The members' numbers add up.
  uint64_t own = 0;
  uint32_t unseen = 0;  // partitions that move, and of which this node has no copy
};

// The node must be in a ring.
MovedBytes EstimateMovedBytes(const Server& server, const Plan& plan);

}  // namespace cartwheel
