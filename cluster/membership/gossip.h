// Gossip: spreads the cluster state (Dynamo, section 4.8.1). Two nodes compare digests, and the one
// with the later state sends it. Gossip only asks for states and sends ours. StateJudge decides
// about a state that arrives.
#pragma once

#include <cstdint>
#include <map>

#include "base/random.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Gossip {
 public:
  // All three outlive this.
  Gossip(const NodeOptions& options, Random* random, const OwnRing* ring)
      : options_(options), random_(random), ring_(*ring) {}

  void Start(ControlStep step) { next_us_ = step.now.mono_us; }
  int64_t NextDeadline() const { return ring_.ready() ? next_us_ : INT64_MAX; }
  // Returns true about once in each interval.
  bool TakeDue(ControlStep step);
  // Sends our digest to a random member.
  void TellSomeMember(ControlStep step);

  void Receive(ControlStep step, NodeId from, const Digest& digest);
  void Receive(ControlStep step, NodeId from, const StateAsk& ask) const;
  // Sends our digest, if the push asks for that.
  void Acknowledge(ControlStep step, NodeId from, const StatePush& push) const;

  // See Membership::SawEpoch and Membership::SawPlacement.
  void SawEpoch(ControlStep step, NodeId from, uint64_t epoch);
  void SawPlacement(ControlStep step, NodeId from, uint64_t placement_version);
  // Returns true if a request of the register is about the open epoch. Otherwise helps the node
  // that is behind to get the state.
  bool IsCurrent(ControlStep step, NodeId from, uint64_t ring, uint64_t epoch);

  // The state contains the ring's key, so only members and former members get it.
  void PushState(ControlStep step, NodeId to, bool response, bool acknowledge,
                 uint64_t nonce = 0) const;

 private:
  Digest MakeDigest(bool response) const;
  void MeetOtherRing(ControlStep step, NodeId from, const Digest& digest);
  int64_t RepeatMs(NodeId peer) const;
  void AskState(ControlStep step, NodeId to, bool response);
  void AskStranger(ControlStep step, NodeId to, bool response);

  const NodeOptions& options_;
  Random* const random_;
  const OwnRing& ring_;
  int64_t next_us_ = INT64_MAX;
  PeerLimit pushes_;
  PeerLimit asks_;
  std::map<uint32_t, uint64_t> flushes_;
  uint64_t flush_epoch_ = 0;  // an earlier state may lack one of flushes_
};

}  // namespace cartwheel
