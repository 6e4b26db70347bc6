// StateJudge: decides whether this node believes a cluster state that a peer has sent. The peer may
// be mistaken, or lie. The judge applies the rules of cluster/ring/state_rules.h, and counts and
// logs the states that break them. It never changes this node's state.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/random.h"
#include "base/status.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class StateJudge {
 public:
  // All of these outlive this. `other_rings` limits the warnings about rings that differ from ours.
  StateJudge(const NodeOptions& options, Random* random, const OwnRing* ring,
             RareWarning* other_rings)
      : options_(options), random_(random), ring_(*ring), other_rings_(other_rings) {}

  // Returns the state that this node must adopt, if any. `nonce` is that of the StatePush, or 0.
  std::optional<ClusterState> Believe(ControlStep step, NodeId from, uint64_t nonce,
                                      std::string_view encoded);
  // Checks a value before the register accepts it. Once it is decided, every member must follow it.
  bool MayDecide(ControlStep step, NodeId from, std::string_view value);

  uint64_t refused_states() const { return refused_states_; }

 private:
  static constexpr int64_t kRefusedLogMs = 10'000;

  Result<ClusterState> Read(std::string_view encoded) const;
  bool IsLater(ClusterState state) const;
  bool StaysApartFrom(ControlStep step, const ClusterState& state);
  bool IsForUs(ControlStep step, const ClusterState& state);
  int64_t LatestFlushMs(ControlStep step) const;
  Result<void> MayFollow(ControlStep step, const Result<ClusterState>& state) const;
  void Refuse(ControlStep step, NodeId from, const Status& why);
  bool IsToldByMember(ControlStep step, NodeId from, uint64_t nonce);

  const NodeOptions& options_;
  Random* const random_;
  const OwnRing& ring_;
  RareWarning* const other_rings_;
  uint64_t refused_states_ = 0;
  RareWarning refused_warning_{kRefusedLogMs};
  uint64_t removal_nonce_ = 0;  // of the StateAsk that confirms our removal; 0: not asked
  PeerLimit confirmations_;
};

}  // namespace cartwheel
