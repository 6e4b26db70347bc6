// HomeDuty decides when this node is a home (cluster/programs/home/home.h). While nodes
// stop and start again, a slot keeps one home at a time:
//   - A stopping node finishes its rounds, then tells its peers that it is off duty.
//   - A starting node announces its return. It begins when its peers have finished the rounds
//     that they began in its place. It waits only briefly, so a peer passes a stuck round to it.
//   - A node that no peer can dial goes off duty, and returns as a starting node does.
//   - So does a node that was cut off from all peers, once it hears one again.
//   - So does a node whose disk stalls. It cannot finish its rounds, so it goes at once.
// Programs that arrive meanwhile wait. During a network partition each side has a home of its own.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <vector>

#include "cluster/requests/coordinator.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class HomeDuty {
 public:
  // `returns`: the node was in a ring before, and others act in its place.
  HomeDuty(NodeContext* context, Coordinator* coordinator, bool returns);

  // The node stops: hands its slots over.
  void Leave(const NodeStep& step);
  // After Leave: no peer needs this node any more.
  bool HasLeft() const;

  void OnNotice(const NodeStep& step, NodeId from, const DutyNotice& notice);
  void OnHeard(NodeId from, const DutyHeard& heard);
  void OnPing(NodeId from, const Ping& ping);
  void OnPong(const NodeStep& step, NodeId from, const Pong& pong);

  // Before any message that could let a round run, and after a ping or a pong.
  void NoticePeers(const NodeStep& step) {
    if (was_alone_ && !context_->liveness.IsAlone()) EndSolitude(step);
  }

  void Tick(const NodeStep& step);
  // At the end of each step.
  void Finish(const NodeStep& step) {
    NoticePeers(step);
    was_alone_ = context_->liveness.IsAlone();
    if (state_ != DutyState::kOn || !owed_.empty()) GoOn(step);
  }
  int64_t NextDeadline() const;

 private:
  enum class DutyState : uint8_t {
    kOn,
    kOff,     // started, and waits for the peers' pings
    kComes,   // waits for the rounds of others
    kYields,  // was alone, and waits for its own rounds
    kLeaves,  // waits for its own rounds
    kLeft,    // tells the others
  };
  // A peer that has announced its return. It waits for the rounds that began here before that.
  struct Owed {
    NodeId peer;
    Stamp stamp;
    uint64_t last_round;
    int64_t yield_us;  // From then on, the rounds that have not run go to the peer.
  };
  static constexpr int64_t kNever = INT64_MAX;
  static constexpr int64_t kAgainUs = 50'000;

  // A peer's message says whether the peer is off duty.
  void Note(NodeId peer, bool off_duty, const Stamp& stamp);
  void GoOff(const NodeStep& step);
  bool IsUnreached() const;
  void GiveWay(const NodeStep& step);
  // Rounds that have not run go to the next home. This node must be off duty.
  void YieldRounds(const NodeStep& step);
  void EndSolitude(const NodeStep& step);
  void GoOn(const NodeStep& step);
  // Whether this node has finished its rounds in the peer's place.
  bool HasHandedBack(const NodeStep& step, Owed* owed);
  // How long a returning node waits for the rounds of others.
  int64_t PatienceUs() const { return context_->timeouts.ReplicaUs() / 2; }
  bool HasHeardAll() const;
  void Announce(const NodeStep& step, bool off_duty);
  void Tell(const NodeStep& step);
  void SetOffDuty(NodeId node, bool off_duty);

  NodeContext* context_;
  Coordinator* coordinator_;
  DutyState state_;
  bool was_alone_ = false;
  int64_t deadline_us_ = 0;  // of kComes
  int64_t next_us_ = 0;
  absl::flat_hash_map<NodeId, int64_t> counted_pong_us_;  // for Fitness::one_way_rounds
  Stamp told_;                                            // of the latest notice
  std::vector<NodeId> deaf_;                              // the peers that have not confirmed it
  std::vector<Owed> owed_;
  std::vector<NodeId> askers_;  // peers that have pinged this node since it was started
  absl::flat_hash_map<NodeId, Stamp> heard_;  // when each peer last said whether it is off duty
};

}  // namespace cartwheel
