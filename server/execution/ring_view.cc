#include "server/execution/ring_view.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

std::vector<SlotRun> ReplicaRuns(const Ring& ring, const std::function<bool(NodeId)>& alive) {
  std::vector<SlotRun> runs;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const uint16_t first = ring.FirstSlot(partition);
    const auto replicas = ring.Replicas(first);
    std::vector<NodeId> nodes(replicas.begin(), replicas.end());
    if (alive) std::stable_partition(nodes.begin(), nodes.end(), alive);
    if (!runs.empty() && runs.back().nodes == nodes) {
      runs.back().last = ring.LastSlot(partition);
    } else {
      runs.push_back({first, ring.LastSlot(partition), std::move(nodes)});
    }
  }
  return runs;
}

std::map<NodeId, std::vector<SlotRun>> FirstReplicaRuns(const Ring& ring,
                                                        const std::function<bool(NodeId)>& alive) {
  std::map<NodeId, std::vector<SlotRun>> by_node;
  for (const SlotRun& run : ReplicaRuns(ring, alive)) {
    if (run.nodes.empty()) continue;
    std::vector<SlotRun>& runs = by_node[run.nodes.front()];
    if (!runs.empty() && runs.back().last + 1 == run.first) {
      runs.back().last = run.last;
    } else {
      runs.push_back({run.first, run.last, {}});
    }
  }
  return by_node;
}

uint32_t SlotsOutOfReach(const Ring& ring, const std::function<bool(NodeId)>& alive) {
  uint32_t slots = 0;
  for (const SlotRun& run : ReplicaRuns(ring)) {
    if (std::none_of(run.nodes.begin(), run.nodes.end(), alive)) slots += run.last - run.first + 1U;
  }
  return slots;
}

}  // namespace cartwheel
