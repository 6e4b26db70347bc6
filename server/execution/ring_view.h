// Ring view: the ring as runs of slots, for DYN.RING and the CLUSTER commands. Pure functions of
// the ring: every node shows the same.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/ring/ring.h"

namespace cartwheel {

struct SlotRun {
  uint16_t first = 0;
  uint16_t last = 0;
  std::vector<NodeId> nodes;

  bool operator==(const SlotRun&) const = default;
};

// Merges adjacent slots with the same replicas into runs, in order. If `alive` is given, dead nodes
// move to the end of each list. The order is otherwise kept.
std::vector<SlotRun> ReplicaRuns(const Ring& ring,
                                 const std::function<bool(NodeId)>& alive = nullptr);

// Returns for each node the runs of slots whose first replica it is. `nodes` stays empty. A node
// without such slots has no entry. With `alive`, the first replica is that of ReplicaRuns.
std::map<NodeId, std::vector<SlotRun>> FirstReplicaRuns(
    const Ring& ring, const std::function<bool(NodeId)>& alive = nullptr);

// The number of slots without a live replica. Their data is out of reach.
uint32_t SlotsOutOfReach(const Ring& ring, const std::function<bool(NodeId)>& alive);

}  // namespace cartwheel
