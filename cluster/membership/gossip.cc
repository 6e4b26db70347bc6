#include "cluster/membership/gossip.h"

#include <utility>

#include "cluster/ring/sites.h"

namespace cartwheel {

bool Gossip::TakeDue(ControlStep step) {
  if (step.now.mono_us < NextDeadline()) return false;
  const auto interval = static_cast<uint64_t>(options_.gossip_interval_ms * 1000);
  next_us_ =
      step.now.mono_us + static_cast<int64_t>(interval * 3 / 4 + random_->Below(interval / 2 + 1));
  return true;
}

void Gossip::TellSomeMember(ControlStep step) {
  if (ring_.IsAlone()) return;
  const std::vector<Member>& members = ring_.state().members;
  size_t index = random_->Below(members.size() - 1);
  if (members[index].id >= ring_.self()) ++index;
  step.Say(members[index].id, false, MakeDigest(false));
}

Digest Gossip::MakeDigest(bool response) const {
  const ClusterState& state = ring_.state();
  return {state.ring_id, state.epoch, ring_.hash(), response, state.parent_ring_id};
}

void Gossip::PushState(ControlStep step, NodeId to, bool response, bool acknowledge,
                       uint64_t nonce) const {
  if (!ring_.HasMember(to) && !ring_.state().WasRemoved(to)) return;
  step.Say(to, response, StatePush{response, acknowledge, ring_.encoded(), nonce});
}

// All pairs of nodes share the link between two sites. If states queue up there, each message
// arrives with an old epoch, and causes one more state.
int64_t Gossip::RepeatMs(NodeId peer) const {
  constexpr int64_t kFarRepeatMs = 1000;
  const ClusterState& state = ring_.state();
  const bool is_far = state.has_several_sites() && ring_.HasMember(peer) &&
                      SiteOfMember(state, peer) != SiteOfMember(state, ring_.self());
  return is_far ? kFarRepeatMs : PeerLimit::kIntervalMs;
}

void Gossip::AskState(ControlStep step, NodeId to, bool response) {
  if (asks_.Allow(step, to, RepeatMs(to))) step.Say(to, response, StateAsk{response});
}

// A node of another ring treats us as a member. If we have no ring or an empty one, it may be
// right.
void Gossip::AskStranger(ControlStep step, NodeId to, bool response) {
  if (!ring_.ready() || ring_.IsEmptyRingOfOne()) AskState(step, to, response);
}

void Gossip::Receive(ControlStep step, NodeId from, const Digest& digest) {
  if (!ring_.IsOurs(digest.ring)) return MeetOtherRing(step, from, digest);
  const auto theirs = std::pair(digest.epoch, digest.hash);
  const auto ours = std::pair(ring_.state().epoch, ring_.hash());
  if (theirs < ours) PushState(step, from, !digest.response, false);
  if (theirs > ours) AskState(step, from, !digest.response);
}

void Gossip::MeetOtherRing(ControlStep step, NodeId from, const Digest& digest) {
  const ClusterState& state = ring_.state();
  const bool from_ours =
      ring_.IsForcedFromOurs(digest.parent, digest.epoch) && !state.WasRemoved(from);
  if (from_ours || ring_.IsNewerSibling(digest.ring, digest.parent, digest.epoch)) {
    AskState(step, from, !digest.response);  // made by force
  } else {
    AskStranger(step, from, !digest.response);
  }
  if (ring_.ready() && (digest.ring == state.parent_ring_id || state.WasRemoved(from))) {
    PushState(step, from, !digest.response, false);
  }
}

void Gossip::Receive(ControlStep step, NodeId from, const StateAsk& ask) const {
  if (ring_.ready()) PushState(step, from, !ask.response, false, ask.nonce);
}

void Gossip::Acknowledge(ControlStep step, NodeId from, const StatePush& push) const {
  if (push.acknowledge && ring_.ready()) step.Say(from, !push.response, MakeDigest(!push.response));
}

void Gossip::SawEpoch(ControlStep step, NodeId from, uint64_t epoch) {
  if (epoch == 0 || (ring_.ready() && epoch == ring_.state().epoch)) return;
  // Use our own link if we can dial the peer. Otherwise use the connection of its message.
  const bool response = !ring_.HasMember(from);
  if (!ring_.ready() || epoch > ring_.state().epoch) return AskState(step, from, response);
  if (flushes_ != ring_.state().flushed_before) {
    flushes_ = ring_.state().flushed_before;
    flush_epoch_ = ring_.state().epoch;
    pushes_ = {};
  }
  // A flush must arrive before our answer, so it takes the same connection. We may have dropped the
  // record that replaces the peer's version.
  const bool lacks_flush = epoch < flush_epoch_;
  if (pushes_.Allow(step, from, lacks_flush ? PeerLimit::kIntervalMs : RepeatMs(from)))
    PushState(step, from, response || lacks_flush, false);
}

void Gossip::SawPlacement(ControlStep step, NodeId from, uint64_t placement_version) {
  if (!ring_.ready() || placement_version <= ring_.state().placement_version) return;
  AskState(step, from, !ring_.HasMember(from));
}

bool Gossip::IsCurrent(ControlStep step, NodeId from, uint64_t ring, uint64_t epoch) {
  if (!ring_.IsOurs(ring)) {
    AskStranger(step, from, true);
    return false;
  }
  const uint64_t known = ring_.state().epoch;
  if (epoch <= known) PushState(step, from, true, false);
  if (epoch > known + 1) AskState(step, from, true);
  return epoch == known + 1;
}

}  // namespace cartwheel
