// Homes says which node is the home of a slot, in this node's view. It remembers the nodes that are
// off duty (cluster/requests/home_duty.h). It also remembers those that have switched their
// reads (cluster/rebalance/motion.h), and what the peers say of a node that seems down
// (cluster/programs/home/indirect_probe.h). It sends nothing.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cluster/shared/known_ring.h"
#include "cluster/shared/liveness.h"

namespace cartwheel {

class Homes {
 public:
  Homes(const KnownRing* known, const Liveness* liveness) : known_(known), liveness_(liveness) {}

  // The home of the slot: the first node of its preference list that may be one.
  NodeId Of(uint16_t slot) const {
    for (const NodeId node : known_->ring->PreferenceList(slot)) {
      if (MayBeHome(node)) return node;
    }
    return FirstLive(slot);
  }
  // The node is on duty, and this node or a peer reaches it. Or that is still in doubt.
  bool MayBeHome(NodeId node) const {
    if (liveness_->IsAlive(node)) return !IsOffDuty(node);
    return WayTo(node) != 0 || (IsInDoubt(node) && !IsOffDuty(node));
  }
  // Where to send the node's programs: to itself, or to a peer that hears it. 0: there is no way.
  NodeId WayTo(NodeId node) const {
    if (liveness_->IsAlive(node)) return node;
    const auto found = hearers_.find(node);
    return found != hearers_.end() && liveness_->IsAlive(found->second) ? found->second : 0;
  }
  // The node seems down, and the peers have yet to say whether they hear it.
  bool IsInDoubt(NodeId node) const {
    if (WayTo(node) != 0 || known_->state->Find(node) == nullptr) return false;
    const auto found = hearers_.find(node);
    return found == hearers_.end() || found->second != 0;
  }
  // `hearer` is 0 if no peer hears the node. Returns whether that is news.
  bool NoteVerdict(NodeId node, NodeId hearer) {
    const auto [at, is_new] = hearers_.try_emplace(node, hearer);
    return std::exchange(at->second, hearer) != hearer || is_new;
  }
  void ForgetVerdict(NodeId node) { hearers_.erase(node); }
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
  // This node has just come on duty, and a peer may still have rounds in its place.
  void SetOverlapUntil(int64_t mono_us) { overlap_until_us_ = mono_us; }
  bool MayOverlap(int64_t mono_us) const { return mono_us < overlap_until_us_; }

  // The node knows that reads switch, and has finished its earlier rounds.
  void NoteSwitched(NodeId node) { switched_.push_back(node); }
  void ForgetSwitched() { switched_.clear(); }

 private:
  const KnownRing* known_;
  const Liveness* liveness_;
  std::vector<NodeId> off_duty_;
  std::vector<NodeId> switched_;
  std::map<NodeId, NodeId> hearers_;
  int64_t overlap_until_us_ = 0;
};

}  // namespace cartwheel
