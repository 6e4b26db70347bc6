// Sightings: what probes show beyond the cluster state. These are members at new addresses, and
// other rings of this name.
//
// A member that has moved tells the ring, but that needs a majority. If many have moved, none knows
// where the others are. So a node dials a member at the address from its latest probe. If the state
// does not follow, the node proposes all such addresses at once. That also lets members swap
// theirs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "cluster/membership/changes/decider.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Sightings {
 public:
  // All of these outlive this.
  Sightings(const NodeOptions& options, const OwnRing* ring, Decider* decider)
      : options_(options), ring_(*ring), decider_(*decider) {}

  void NoteProbe(ControlStep step, NodeId from, const SeedProbe& probe);
  // The node says that it is in that ring.
  void NoteRing(ControlStep step, NodeId from, uint64_t ring);
  // Call this once in each gossip interval.
  void Tick(ControlStep step);

  // Where to dial the member. Nothing if it is none.
  std::optional<Address> AddressOf(NodeId member) const;
  // Whether the state has another address for this node than the one that it announces.
  bool HasMoved() const;
  size_t foreign_rings() const { return foreign_rings_; }
  // Whether the node has last named another ring as its own.
  bool IsStranger(NodeId node) const { return strangers_.contains(node); }
  bool HasStrangers() const { return !strangers_.empty(); }

 private:
  static constexpr size_t kMostStrangers = 256;
  static constexpr size_t kMostMoves = 128;  // in one change
  static constexpr int64_t kHoldsIntervals = 15;
  // A member may show another id for this long, when its ring is made anew by force.
  static constexpr int64_t kFollowsIntervals = 3;

  struct Move {
    Address from;  // as in the state
    Address to;
    int64_t first_us = 0;
    int64_t last_us = 0;
  };
  struct Stranger {
    uint64_t ring = 0;
    int64_t first_us = 0;
    int64_t last_us = 0;
    bool counts = false;
  };

  std::optional<Address> StatedAddressOf(NodeId member) const;
  bool IsForeign(NodeId node, uint64_t ring) const;
  void CountRings();

  const NodeOptions& options_;
  const OwnRing& ring_;
  Decider& decider_;
  std::map<NodeId, Move> moves_;
  std::map<NodeId, Stranger> strangers_;
  size_t foreign_rings_ = 0;
};

}  // namespace cartwheel
