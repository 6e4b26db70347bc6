#include "cluster/cache/missed_partitions.h"

#include <algorithm>

namespace cartwheel {
namespace {

// The node holds the slot. It cannot lose it in fewer placements than these. A motion has three:
// the fetch, the switch and the end.
uint64_t PlacementsToLose(const Ring& ring, uint16_t slot, NodeId node) {
  if (!Contains(ring.Replicas(slot), node)) return 1;
  return ring.phase() == MotionPhase::kFetch ? 2 : 3;
}

}  // namespace

std::vector<uint32_t> MissedPartitions(const Ring* before, const KnownRing& now, NodeId node) {
  const Ring& ring = *now.ring;
  // If all replicas of a slot were removed, other nodes serve it without a fetch.
  const bool has_removed = std::ranges::any_of(now.state->serving.seats, [&now](const Seat& seat) {
    return now.state->Find(seat.id) == nullptr;
  });
  // The node may have skipped the placements in which it lost the slot and gained it again.
  const auto may_have_missed = [&](uint16_t slot) {
    if (before == nullptr || !before->Holds(slot, node)) return true;
    const uint64_t to_regain = ring.HasFetched(slot, node) && !has_removed ? 2 : 1;
    return ring.placement_version() >=
           before->placement_version() + PlacementsToLose(*before, slot, node) + to_regain;
  };
  std::vector<uint32_t> missed;
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const uint16_t slot = ring.FirstSlot(partition);
    if (ring.Holds(slot, node) && may_have_missed(slot)) missed.push_back(partition);
  }
  return missed;
}

}  // namespace cartwheel
