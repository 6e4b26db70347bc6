// Homes says which node is the home of a slot, in this node's view. It remembers the nodes that are
// off duty (cluster/requests/home/home_duty.h). It also remembers those that have switched their
// reads (cluster/rebalance/motion.h). It sends nothing.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/context/known_ring.h"
#include "cluster/context/liveness.h"

namespace cartwheel {

class Homes {
 public:
  Homes(const KnownRing* known, const Liveness* liveness) : known_(known), liveness_(liveness) {}

  // The home of the slot: the first live node of its preference list that is on duty.
  NodeId Of(uint16_t slot) const {
    for (const NodeId node : known_->ring->PreferenceList(slot)) {
      if (liveness_->IsAlive(node) && !IsOffDuty(node)) return node;
    }
    return FirstLive(slot);
  }
  // Returns the first live node of the preference list, or its first node if none lives.
  NodeId FirstLive(uint16_t slot) const {
    const auto list = known_->ring->PreferenceList(slot);
    for (const NodeId node : list) {
      if (liveness_->IsAlive(node)) return node;
    }
    return list.front();
  }
  // While reads switch: the slot's old home, if it lives and has not reported that it stopped.
  // Otherwise 0.
  NodeId OldHomeOf(uint16_t slot) const {
    if (known_->ring->phase() != MotionPhase::kSwitch) return 0;
    for (const NodeId node : known_->ring->OtherReplicas(slot)) {
      if (!liveness_->IsAlive(node) || IsOffDuty(node)) continue;
      return Contains(switched_, node) ? 0 : node;
    }
    return 0;
  }

  // A node that is off duty runs no programs. It may be this node.
  bool IsOffDuty(NodeId node) const { return Contains(off_duty_, node); }
  void SetOffDuty(NodeId node, bool off_duty) {
    std::erase(off_duty_, node);
    if (off_duty) off_duty_.push_back(node);
  }
  // The node knows that reads switch, and has finished its earlier rounds.
  void NoteSwitched(NodeId node) { switched_.push_back(node); }
  void ForgetSwitched() { switched_.clear(); }

 private:
  const KnownRing* known_;
  const Liveness* liveness_;
  std::vector<NodeId> off_duty_;
  std::vector<NodeId> switched_;
};

}  // namespace cartwheel
