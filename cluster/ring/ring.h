// Ring: maps a slot to its preference list (Dynamo, sections 4.2, 4.3 and 6.2). It is an immutable
// value made from a ClusterState. Each of Q equal partitions is a run of slots with an owner. A
// list follows the owners clockwise to N distinct nodes, distinct zones first. The fallbacks come
// next. All lists are precomputed, so routing is one look-up.
//
// A ring in motion has two placements. Reads use one of them, and writes need a quorum in both.
// Removed nodes are in no list, so their partitions have fewer replicas for a while.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "cluster/ring/cluster_state.h"

namespace cartwheel {

class Ring {
 public:
  explicit Ring(const ClusterState& state);

  uint32_t partition_count() const { return partitions_; }
  uint32_t PartitionOf(uint16_t slot) const { return slot / slots_per_partition_; }
  uint16_t FirstSlot(uint32_t partition) const {
    return static_cast<uint16_t>(partition * slots_per_partition_);
  }
  uint16_t LastSlot(uint32_t partition) const {
    return static_cast<uint16_t>((partition + 1) * slots_per_partition_ - 1);
  }

  // How many replicas a key has: min(settings.n, members). A list may be shorter while nodes that
  // were removed are replaced.
  uint8_t n() const { return reading_.n; }
  uint8_t r() const { return r_; }
  uint8_t w() const { return w_; }
  // W as configured. It matters if the other placement has more replicas.
  uint8_t nominal_w() const { return nominal_w_; }

  // The replicas that reads use, in order, and then enough fallbacks for any request. In a large
  // ring, that is not every member.
  std::span<const NodeId> PreferenceList(uint16_t slot) const {
    return reading_.List(PartitionOf(slot));
  }
  std::span<const NodeId> Replicas(uint16_t slot) const {
    return reading_.Replicas(PartitionOf(slot));
  }
  // How many of the slot's serving replicas were removed, and are not replaced yet.
  size_t RemovedOf(uint16_t slot) const {
    const uint32_t partition = PartitionOf(slot);
    const size_t nominal = reading_.nominal[partition];
    return nominal - std::min<size_t>(nominal, reading_.replicas[partition]);
  }
  // In motion, the replicas of the placement that reads do not use. That is the target during the
  // fetch, and the old placement during the switch. Empty if both have the same replicas.
  std::span<const NodeId> OtherReplicas(uint16_t slot) const {
    if (other_.lists.empty() || same_[PartitionOf(slot)]) return {};
    return other_.Replicas(PartitionOf(slot));
  }
  // The replicas of a slot in one placement. `count` includes removed ones.
  struct Seats {
    std::span<const NodeId> nodes;
    size_t count = 0;
  };
  Seats ServingSeats(uint16_t slot) const { return serving().SeatsOf(PartitionOf(slot)); }
  // In a settled ring, these are the serving ones.
  Seats TargetSeats(uint16_t slot) const {
    return (in_motion_ ? target() : serving()).SeatsOf(PartitionOf(slot));
  }
  bool in_motion() const { return in_motion_; }
  MotionPhase phase() const { return phase_; }
  uint64_t placement_version() const { return placement_version_; }
  // Whether a motion changes the slot's replicas, or their order.
  bool Moves(uint16_t slot) const {
    return !other_.lists.empty() &&
           !std::ranges::equal(Replicas(slot), other_.Replicas(PartitionOf(slot)));
  }
  // Whether the node is a replica, by either placement.
  bool Holds(uint16_t slot, NodeId node) const {
    return Contains(Replicas(slot), node) || Contains(OtherReplicas(slot), node);
  }

  // Whether the node holds the slot and is not still fetching it.
  bool HasFetched(uint16_t slot, NodeId node) const {
    if (phase_ != MotionPhase::kFetch) return Holds(slot, node);
    const auto replicas = Replicas(slot);
    return std::find(replicas.begin(), replicas.end(), node) != replicas.end();
  }

  // During the fetch, a gainer must compare the partition with `needed` of these nodes. They
  // overlap every write quorum of the old placement. Empty if the node gains nothing.
  struct Sources {
    std::span<const NodeId> nodes;
    size_t needed = 0;
  };
  Sources SourcesOf(uint32_t partition, NodeId gainer) const;
  // The nodes that must fetch some partition, sorted by id.
  std::vector<NodeId> Gainers() const;
  // `needed` of these nodes must know of the switch before the ring may forget the old placement.
  Sources SwitchersOf(uint32_t partition) const;

  // Lists every member once: the preference list, the other owners, then the nodes that own
  // nothing. Too slow for the path of a request.
  std::vector<NodeId> Walk(uint16_t slot) const;

  // The precomputed lists of a placement.
  struct Table {
    uint8_t n = 0;
    size_t stride = 0;
    std::vector<NodeId> lists;      // `stride` entries for each partition
    std::vector<uint8_t> replicas;  // how many of its list are replicas
    std::vector<uint8_t> lengths;   // of its list
    std::vector<uint8_t> nominal;   // the number of replicas, removed ones included

    Seats SeatsOf(uint32_t partition) const { return {Replicas(partition), nominal[partition]}; }
    std::span<const NodeId> List(uint32_t partition) const {
      return {&lists[partition * stride], lengths[partition]};
    }
    std::span<const NodeId> Replicas(uint32_t partition) const {
      return {&lists[partition * stride], replicas[partition]};
    }
  };

 private:
  const Table& serving() const { return phase_ == MotionPhase::kSwitch ? other_ : reading_; }
  const Table& target() const { return phase_ == MotionPhase::kSwitch ? reading_ : other_; }

  MotionPhase phase_;
  bool in_motion_;
  uint64_t placement_version_;
  uint32_t partitions_;
  uint32_t slots_per_partition_;
  uint8_t r_;
  uint8_t w_;
  uint8_t nominal_w_;
  uint8_t lowest_w_;
  Table reading_;
  Table other_;  // in motion
  std::vector<NodeId> members_;
  std::vector<bool> same_;  // by partition: both have the same replicas
};

// Whether every partition has the same replicas by either placement. Their order counts only with
// arcs.
bool HaveSameReplicas(const ClusterState& state, const Placement& a, const Placement& b);

}  // namespace cartwheel
