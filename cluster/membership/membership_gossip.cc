// The part of Membership that spreads the state by gossip, and adopts newer states.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "cluster/membership/membership.h"
#include "cluster/ring/state_rules.h"

namespace cartwheel {
namespace {

constexpr int64_t kFarewellMs = 10'000;
constexpr int64_t kPeerLimitMs = 100;  // one push and one question per peer in that time
constexpr int64_t kRefusedLogMs = 10'000;
// Clocks may be wrong by hours. A flush may lie this far ahead, plus max-clock-skew.
constexpr int64_t kMostFlushAheadMs = 86'400'000;

// True at most once in kPeerLimitMs per peer.
bool Allow(std::map<NodeId, int64_t>* next, NodeId peer, int64_t mono_us) {
  if (next->size() > kMaxMembers) next->clear();
  int64_t& at = next->try_emplace(peer, INT64_MIN).first->second;
  if (mono_us < at) return false;
  at = mono_us + kPeerLimitMs * 1000;
  return true;
}

}  // namespace

// Gossips with one member every gossip-interval. Sometimes, and always when alone, also probes a
// seed. That reveals a ring that was founded twice.
void Membership::Gossip(Step step) {
  const auto interval = static_cast<uint64_t>(options_.gossip_interval_ms * 1000);
  next_gossip_us_ =
      step.now.mono_us + static_cast<int64_t>(interval * 3 / 4 + random_->Below(interval / 2 + 1));
  if (IsAlone() || random_->Chance(1, 10)) ProbeSomeSeed(step);
  if (IsAlone()) return;
  size_t index = random_->Below(state_.members.size() - 1);
  if (state_.members[index].id >= self()) ++index;
  Say(step, state_.members[index].id, false, MakeDigest(false));
}

Digest Membership::MakeDigest(bool response) const {
  return {state_.ring_id, state_.epoch, state_hash_, response, state_.parent_ring_id};
}

// The state contains the ring's key, so only members and former members get it.
void Membership::PushState(Step step, NodeId to, bool response, bool acknowledge, uint64_t nonce) {
  if (state_.Find(to) == nullptr && !state_.WasRemoved(to)) return;
  const StatePush push{response, acknowledge, encoded_state_, nonce};
  Say(step, to, response, push);
}

void Membership::AskState(Step step, NodeId to, bool response) {
  if (!Allow(&next_ask_us_, to, step.now.mono_us)) return;
  const StateAsk ask{response};
  Say(step, to, response, ask);
}

// A node of another ring treats us as a member. If we have no ring or an empty one, it may be
// right.
void Membership::AskStranger(Step step, NodeId to, bool response) {
  if (!ready() || IsEmptyRingOfOne()) AskState(step, to, response);
}

void Membership::On(Step step, NodeId from, const Digest& digest) {
  if (!ready() || digest.ring != state_.ring_id) {
    const bool from_ours = ready() && digest.parent == state_.ring_id &&
                           digest.epoch > state_.epoch && !state_.WasRemoved(from);
    if (from_ours || IsNewerSibling(digest.ring, digest.parent, digest.epoch)) {
      AskState(step, from, !digest.response);  // made by force
    } else if (ready() && digest.ring == state_.parent_ring_id &&
               (state_.Find(from) != nullptr || state_.WasRemoved(from))) {
      PushState(step, from, !digest.response, false);
    } else {
      AskStranger(step, from, !digest.response);
    }
    return;
  }
  HearOfEpoch(step, from, digest.epoch);
  const auto theirs = std::pair(digest.epoch, digest.hash);
  const auto ours = std::pair(state_.epoch, state_hash_);
  if (theirs < ours) PushState(step, from, !digest.response, false);
  if (theirs > ours) AskState(step, from, !digest.response);
}

void Membership::On(Step step, NodeId from, const StatePush& push) {
  Learn(step, from, push.nonce, DecodeState(push.state));
  if (!push.acknowledge || !ready()) return;
  Say(step, from, !push.response, MakeDigest(!push.response));
}

void Membership::On(Step step, NodeId from, const StateAsk& ask) {
  if (ready()) PushState(step, from, !ask.response, false, ask.nonce);
}

void Membership::SawEpoch(Now now, NodeId from, uint64_t epoch, Effects* effects) {
  const Step step{now, effects};
  if (epoch == 0 || (ready() && epoch == state_.epoch)) return;
  // On our own link where we can dial it, else back on the connection of the message.
  const bool response = state_.Find(from) == nullptr;
  if (!ready() || epoch > state_.epoch) {
    AskState(step, from, response);
  } else if (Allow(&next_push_us_, from, now.mono_us)) {
    PushState(step, from, response, false);
  }
}

void Membership::SawPlacement(Now now, NodeId from, uint64_t placement_version, Effects* effects) {
  if (!ready() || placement_version <= state_.placement_version) return;
  AskState({now, effects}, from, state_.Find(from) == nullptr);
}

// Two operators may force the same ring at once, at different nodes. At most one of the new rings
// can decide anything, and that ring wins. Otherwise the lower id wins.
bool Membership::IsNewerSibling(uint64_t ring, uint64_t parent, uint64_t epoch) const {
  if (!ready() || ring == state_.ring_id || parent == 0 || parent != state_.parent_ring_id) {
    return false;
  }
  return epoch > state_.epoch || (epoch == state_.epoch && ring < state_.ring_id);
}

bool Membership::IsForcedFromOurs(const ClusterState& state) const {
  return ready() && state.parent_ring_id == state_.ring_id && state.epoch > state_.epoch;
}

// If a member has lied, one epoch may have two states. The higher hash then counts as later, so
// that exactly one of two nodes joins them.
bool Membership::IsLater(const ClusterState& state) const {
  if (state.epoch != state_.epoch || state == state_) return state.epoch > state_.epoch;
  std::string encoded;
  EncodeState(state, &encoded);
  return Hash64(encoded) > state_hash_;
}

// Whether the state is later than ours, or comes from another ring that this node may follow.
bool Membership::IsForUs(Step step, const ClusterState& state) {
  if (ready() && state.ring_id == state_.ring_id) return IsLater(state);
  const bool is_member = state.Find(self()) != nullptr;
  if (!is_member && !state.WasRemoved(self())) return false;
  if (is_member && IsNewerSibling(state.ring_id, state.parent_ring_id, state.epoch)) return true;
  if (IsForcedFromOurs(state)) {
    // If our majority has removed one of its members, the two rings must stay apart.
    return std::none_of(state.members.begin(), state.members.end(),
                        [this](const Member& member) { return state_.WasRemoved(member.id); });
  }
  if (!is_member) return false;
  if (!ready() || IsEmptyRingOfOne()) return true;
  LogRarely(step, &next_rings_log_us_, 60000,
            fmt::format("ring {:016x} has this node as a member, which is in ring {:016x}: rings "
                        "are never mixed",
                        state.ring_id, state_.ring_id));
  return false;
}

// A node that joins may have a clock that was never set, and does not know the ring's yet.
int64_t Membership::LatestFlushMs(Step step) const {
  return ready() ? step.now.wall_ms + options_.max_clock_skew_ms + kMostFlushAheadMs : INT64_MAX;
}

Result<void> Membership::MayFollow(Step step, const Result<ClusterState>& state) const {
  if (!state) return tl::unexpected(state.error());
  return CheckFollows(state_, *state, LatestFlushMs(step));
}

// A state that the rules refuse is not spread further.
void Membership::RefuseState(Step step, NodeId from, const Status& why) {
  refused_states_ += 1;
  if (step.now.mono_us < next_refused_log_us_) return;
  next_refused_log_us_ = step.in_ms(kRefusedLogMs);
  step.effects->log.push_back(
      {LogLevel::kWarning,
       fmt::format("node {} sent a cluster state that breaks the rules ({}): it is not believed",
                   FormatNodeId(from), why.message),
       from});
}

// A removal ends this node. So it asks a member again, at a known address, and believes only that
// answer.
bool Membership::IsToldByMember(Step step, NodeId from, uint64_t nonce) {
  if (removal_nonce_ != 0 && nonce == removal_nonce_) return true;
  while (removal_nonce_ == 0) removal_nonce_ = random_->Next();
  const bool is_known = from != self() && state_.Find(from) != nullptr;
  const NodeId whom = is_known ? from : state_.members[random_->Below(state_.members.size())].id;
  if (whom == self() || !Allow(&next_confirm_us_, whom, step.now.mono_us)) return false;
  Say(step, whom, false, StateAsk{false, removal_nonce_});
  return false;
}

void Membership::Learn(Step step, NodeId from, uint64_t nonce, const Result<ClusterState>& state) {
  if (state && !IsForUs(step, *state)) return;
  const Result<void> may = MayFollow(step, state);
  if (may) return Follow(step, from, nonce, *state);
  if (!state || !CheckBranches(state_, *state, LatestFlushMs(step))) {
    return RefuseState(step, from, may.error());
  }
  LogRarely(
      step, &next_rings_log_us_, 60000,
      fmt::format("node {} knows other changes of the ring, up to epoch {}: a member has lied, "
                  "or was started with an old directory; this node joins both states",
                  FormatNodeId(from), state->epoch));
  Follow(step, from, nonce, WithBranch(*state, state_));
}

void Membership::Follow(Step step, NodeId from, uint64_t nonce, const ClusterState& state) {
  const bool is_member = state.Find(self()) != nullptr;
  if (!is_member && !IsToldByMember(step, from, nonce)) return;
  if (IsForcedFromOurs(state)) {
    Log(step, LogLevel::kWarning,
        fmt::format("ring {:016x} was made by force of ring {:016x}, and this node is {}",
                    state.ring_id, state_.ring_id, is_member ? "of it" : "given up"));
  }
  const bool goes_on =
      ready() && (state.ring_id == state_.ring_id || IsForcedFromOurs(state) ||
                  IsNewerSibling(state.ring_id, state.parent_ring_id, state.epoch));
  if (goes_on) return Adopt(step, state);
  Log(step, LogLevel::kNotice,
      fmt::format("joined ring {:016x}, epoch {}, {} members", state.ring_id, state.epoch,
                  state.members.size()));
  target_.reset();
  Adopt(step, state);
  FinishJoinOp(step, std::nullopt);
}

// Makes this the current state. It becomes durable before any resulting message leaves.
void Membership::Adopt(Step step, ClusterState state) {
  const Member* const was = state_.Find(self());
  const bool was_leaving = was != nullptr && was->status == MemberStatus::kLeaving;
  if (ready() && state.ring_id == state_.ring_id) {
    for (auto at = state.history.rbegin(); at != state.history.rend(); ++at) {
      if (at->epoch <= state_.epoch) continue;
      Log(step, LogLevel::kNotice, fmt::format("ring epoch {}: {}", at->epoch, at->what));
    }
  }
  std::erase_if(gone_until_us_, [&](const auto& gone) { return gone.second <= step.now.mono_us; });
  for (const Member& member : state_.members) {
    if (state.Find(member.id) == nullptr) gone_until_us_[member.id] = step.in_ms(kFarewellMs);
  }
  SetState(std::move(state));
  dirty_ = true;
  for (const auto& [db, time] : state_.flushed_before) {
    if (clock_->last() <= time) clock_->TickAbove(time, step.now.wall_ms);
  }
  if (state_.Find(self()) == nullptr) return BeRemoved(step, was_leaving);
  // Only members count for a majority, so forget the removed nodes.
  std::erase_if(down_, [this](NodeId node) { return state_.Find(node) == nullptr; });
  register_.Open(state_.ring_id, state_.epoch + 1, state_.MemberIds());
  proposed_serial_ = 0;
  WishToUpdateSelf(step);
  Settle(step);
}

void Membership::BeRemoved(Step step, bool was_leaving) {
  removed_ = true;
  wishes_.clear();
  inquiries_.clear();
  register_.Close();
  if (!was_leaving) {
    step.effects->stop =
        fmt::format("this node was removed from its ring (epoch {})", state_.epoch);
    return;
  }
  unaware_ = state_.MemberIds();
  next_gossip_us_ = step.now.mono_us;
  SpreadDeparture(step);
}

// This node voted for its own departure. Without that vote, the others may be too few to learn the
// decision. So it tells them before it exits.
void Membership::SpreadDeparture(Step step) {
  if (unaware_.empty() || step.now.mono_us < next_gossip_us_) return;
  next_gossip_us_ = step.in_ms(options_.gossip_interval_ms);
  // Tell all members: the informed ones may have moved to another ring meanwhile.
  for (const NodeId member : state_.MemberIds()) PushState(step, member, false, true);
}

void Membership::WhenRemoved(Step step, NodeId from, const ControlMessage& message) {
  if (const auto* digest = std::get_if<Digest>(&message)) {
    const bool went_on = digest->epoch > state_.epoch;  // by a majority, or by force
    if (digest->ring != state_.ring_id && !(digest->parent == state_.ring_id && went_on)) return;
    if (digest->epoch < state_.epoch) return;
    std::erase(unaware_, from);
    if (went_on) unaware_.clear();
    const size_t aware = state_.members.size() - unaware_.size();
    if (!unaware_.empty() && aware <= state_.members.size() / 2) return;
    unaware_.clear();
    dirty_ = true;
    step.effects->departed = true;
  } else if (std::holds_alternative<StateAsk>(message)) {
    PushState(step, from, true, true, std::get<StateAsk>(message).nonce);
  }
}

}  // namespace cartwheel
