// Decider: decides changes of the ring with the other members. It proposes this node's wishes to
// the register (cluster/membership/register.h), one at a time, and votes on those of others.
//
// Every new cluster state enters through Adopt, wherever it comes from. A new state opens the next
// epoch of the register, and may fulfil wishes.
#pragma once

#include <cstdint>
#include <deque>

#include "base/random.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/membership/changes/flush_waits.h"
#include "cluster/membership/changes/wish.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/departure.h"
#include "cluster/membership/gossip.h"
#include "cluster/membership/own_ring.h"
#include "cluster/membership/register.h"
#include "cluster/membership/state_judge.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Decider {
 public:
  // All of these outlive this.
  struct Uses {
    Random* random;
    HybridClock* clock;
    OwnRing* ring;
    Gossip* gossip;
    StateJudge* judge;
    Departure* departure;
    FlushWaits* flush_waits;
  };
  Decider(const NodeOptions& options, const Uses& uses);

  // --- this node's votes, which are durable ---
  void Restore(AcceptorState acceptor) { register_.Restore(std::move(acceptor)); }
  const AcceptorState& acceptor() const { return register_.acceptor(); }
  bool TakeDirty() { return register_.TakeDirty(); }

  // --- states ---
  // Makes this the current state. It becomes durable before any resulting message leaves.
  void Adopt(ControlStep step, ClusterState state);
  // From now on the node has no ring. The clients of its wishes get Loading.
  void GiveUpRing(ControlStep step);

  // --- wishes ---
  void Submit(ControlStep step, Wish wish);
  // As Submit, but grants the wish at once if it is true already.
  void SubmitUnlessTrue(ControlStep step, Wish wish);
  // For the step that ends a switch, after enough nodes have confirmed its beginning. A node that
  // has not heard of it may still read under their leases, so the wish waits until those are over.
  void SubmitAfterLeases(ControlStep step, Wish wish);
  // Whether such a wish waits. Only kPhase has a placement version.
  bool Wishes(Wish::Kind kind, uint64_t placement_version = 0) const;
  // If the same joiner waits already, gives it the deadline of `join` and returns true.
  bool Renew(const Wish& join);
  bool Full() const { return wishes_.size() >= kMaxWishes; }
  // Proposes the first wish, if nothing is being decided. A ring of one decides at once.
  void Propose(ControlStep step);
  void ExpireWishes(ControlStep step);

  // --- the register ---
  void Receive(ControlStep step, NodeId from, const Prepare& message);
  void Receive(ControlStep step, NodeId from, const Promise& message);
  void Receive(ControlStep step, NodeId from, const Accept& message);
  void Receive(ControlStep step, NodeId from, const Accepted& message);
  void TickRegister(ControlStep step);

  int64_t NextDeadline() const;

 private:
  static constexpr size_t kMaxWishes = 1024;

  const ProbeListener& on_probe() const { return options_.on_probe; }
  void Add(Wish wish);
  void WishToUpdateSelf(ControlStep step);
  void Settle(ControlStep step);
  void BeRemoved(ControlStep step, bool was_leaving);
  Register::Change ChangeOf(const Wish& wish, int64_t wall_ms) const;
  Register::At At(ControlStep step);
  template <typename Message>
  void PassOn(ControlStep step, NodeId from, const Message& message);
  void CarryOut(ControlStep step, const Register::Output& output);
  void Decided(ControlStep step, const Register::Decision& decision);

  const NodeOptions& options_;
  HybridClock& clock_;
  OwnRing& ring_;
  Gossip& gossip_;
  StateJudge& judge_;
  Departure& departure_;
  FlushWaits& flush_waits_;

  Register register_;
  std::deque<Wish> wishes_;
  std::deque<Wish> after_leases_;  // each joins `wishes_` at its deadline
  uint64_t next_serial_ = 1;
  uint64_t proposed_serial_ = 0;
  int64_t step_wall_ms_ = 0;  // of the register's latest step
};

}  // namespace cartwheel
