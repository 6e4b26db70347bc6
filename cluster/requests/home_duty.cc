#include "cluster/requests/home_duty.h"

#include <algorithm>

namespace cartwheel {

HomeDuty::HomeDuty(NodeContext* context, Coordinator* coordinator, bool returns)
    : context_(context),
      coordinator_(coordinator),
      state_(returns ? DutyState::kOff : DutyState::kOn),
      next_us_(returns ? 0 : kNever) {
  SetOffDuty(context_->self(), returns);
}

void HomeDuty::SetOffDuty(NodeId node, bool off_duty) {
  if (context_->homes.IsOffDuty(node) == off_duty) return;
  context_->homes.SetOffDuty(node, off_duty);
  coordinator_->waiting_clients().RenewSoon();
}

void HomeDuty::Note(NodeId peer, bool off_duty, const Stamp& stamp) {
  if (context_->state == nullptr || context_->state->Find(peer) == nullptr) return;
  Stamp& latest = heard_[peer];
  if (stamp <= latest) return;
  latest = stamp;
  SetOffDuty(peer, off_duty);
}

void HomeDuty::OnPing(NodeId from, const Ping& ping) {
  Note(from, ping.off_duty, ping.stamp);
  context_->fitness.one_way_rounds.erase(from);
  if (state_ == DutyState::kOff && !Contains(askers_, from)) askers_.push_back(from);
}

bool HomeDuty::IsUnreached() const {
  constexpr int kLeastRounds = 5;
  return std::ranges::all_of(context_->state->members, [this](const Member& member) {
    return member.id == context_->self() || !context_->liveness.IsAlive(member.id) ||
           context_->fitness.OneWayRounds(member.id) >= kLeastRounds;
  });
}

// Peers that answer and never ping cannot dial this node. They have given its slots to others.
void HomeDuty::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  Note(from, pong.off_duty, pong.stamp);
  if (context_->state->Find(from) == nullptr) return;
  const int64_t timeout_us = context_->options.node_timeout_ms * 1000;
  // One pong counts for each round of pings, so a pause of this node counts little.
  if (step.now.mono_us - counted_pong_us_[from] < timeout_us / 7) return;
  counted_pong_us_[from] = step.now.mono_us;
  ++context_->fitness.one_way_rounds[from];
  if (state_ != DutyState::kOn || !IsUnreached()) return;
  CODE_PROBE(context_, "requests/unreachable-home-goes-off-duty");
  GoOff(step);
  const Member& self = context_->options.self;
  step.effects->log.push_back(
      {LogLevel::kWarning,
       "no peer reaches this node at " + ToString({self.host, self.bus_port}) +
           ", so it is no home: check the firewall and the options `announce-*`"});
}

void HomeDuty::GoOff(const NodeStep& step) {
  state_ = DutyState::kOff;
  next_us_ = step.now.mono_us;
  askers_.clear();
  SetOffDuty(context_->self(), true);
}

void HomeDuty::YieldRounds(const NodeStep& step) {
  CHECK(context_->homes.IsOffDuty(context_->self()));
  for (const NodeId node : context_->state->MemberIds()) {
    if (node == context_->self()) continue;
    coordinator_->YieldRoundsTo(step, node, coordinator_->hand_over().last_round());
  }
}

void HomeDuty::GiveWay(const NodeStep& step) {
  CODE_PROBE(context_, "requests/stalled-home-goes-off-duty");
  GoOff(step);
  Announce(step, true);
  YieldRounds(step);
  step.effects->log.push_back(
      {LogLevel::kWarning,
       context_->fitness.holds_peers
           ? "this node's checkpoint is late, so it is no home"
           : "this node's disk stalls while those of its peers work, so it is no home"});
}

// The others have had homes of their own, unless they have only just started.
void HomeDuty::EndSolitude(const NodeStep& step) {
  was_alone_ = false;
  if (state_ != DutyState::kOn || context_->ring->n() == 1) return;
  const std::vector<NodeId> members = context_->state->MemberIds();
  const auto is_other_home = [this](NodeId node) {
    return node != context_->self() && context_->liveness.IsAlive(node) &&
           !context_->homes.IsOffDuty(node);
  };
  if (std::ranges::none_of(members, is_other_home)) return;
  CODE_PROBE(context_, "requests/lone-home-yields");
  state_ = DutyState::kYields;
  coordinator_->Hold(step);
  coordinator_->hearsay().AskAnew(step);
  // The next home must not begin before the rounds that have run have ended.
  SetOffDuty(context_->self(), true);
  YieldRounds(step);
  SetOffDuty(context_->self(), false);
}

void HomeDuty::Leave(const NodeStep& step) {
  if (state_ == DutyState::kLeaves || state_ == DutyState::kLeft) return;
  state_ = DutyState::kLeaves;
  coordinator_->Hold(step);
  next_us_ = step.now.mono_us;
}

bool HomeDuty::HasLeft() const {
  return state_ == DutyState::kLeft && deaf_.empty() && !coordinator_->HasRounds() &&
         !coordinator_->ServesPeers();
}

// Repeats the notice to the peers that have not confirmed it. A peer that is down need not confirm.
void HomeDuty::Tell(const NodeStep& step) {
  std::erase_if(deaf_, [&](NodeId peer) { return !context_->liveness.IsAlive(peer); });
  for (const NodeId peer : deaf_) {
    step.Request(peer, DutyNotice{.epoch = context_->epoch(),
                                  .off_duty = context_->homes.IsOffDuty(context_->self()),
                                  .stamp = told_});
  }
}

// Whether every live peer has pinged this node. The answer tells the peer that this node lives.
// If a peer lives, this node must also know the time. Otherwise a program could take a key for
// expired, and overwrite it. A peer behind a cut link could not hand the slots back, so it keeps
// them.
bool HomeDuty::HasHeardAll() const {
  return std::all_of(context_->state->members.begin(), context_->state->members.end(),
                     [&](const Member& member) {
                       if (member.id == context_->self()) return true;
                       if (!context_->liveness.IsAlive(member.id)) {
                         return !context_->homes.MayBeHome(member.id) || context_->ring->n() == 1;
                       }
                       return Contains(askers_, member.id) && context_->replica.knows_time();
                     });
}

// Tells all members whether this node is off duty. Tell repeats that until each has confirmed it.
void HomeDuty::Announce(const NodeStep& step, bool off_duty) {
  SetOffDuty(context_->self(), off_duty);
  told_ = context_->StampOf(step.now);
  deaf_.clear();
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) deaf_.push_back(member.id);
  }
  Tell(step);
}

void HomeDuty::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const bool is_sick = context_->fitness.GivesWay();
  if (is_sick && state_ == DutyState::kOn) GiveWay(step);
  // A home cannot confirm other sites' copies of a write that may have begun before its start
  // (HeldAnswers::OnRequest). So such writes must end at its stand-in.
  constexpr int64_t kOfEarlierWritesUs = 500'000;
  if (next_us_ == 0 && context_->whole().has_several_sites())
    next_us_ = now_us + kOfEarlierWritesUs;
  if (now_us < next_us_) return;
  if (state_ == DutyState::kOff) {
    // Until it is settled, the home of a cache could not bring an evicted key back.
    const bool is_settled = context_->cache_trust.IsSettled(now_us) || !context_->SharesCache() ||
                            context_->ring->n() == 1;
    // While it refills, a program could miss a key that the others hold, and write it anew.
    if (is_settled && !is_sick && !context_->catch_up.refills() && HasHeardAll()) {
      state_ = DutyState::kComes;
      deadline_us_ = now_us + PatienceUs();
      coordinator_->Hold(step);
      Announce(step, false);
    }
  } else {
    Tell(step);
  }
  next_us_ = state_ == DutyState::kOn ? kNever : now_us + kAgainUs;
}

void HomeDuty::OnNotice(const NodeStep& step, NodeId from, const DutyNotice& notice) {
  // The notice counts for more than a ping of the same moment.
  Note(from, notice.off_duty, {notice.stamp.run, notice.stamp.sent_us + 1});
  std::erase_if(owed_,
                [&](const Owed& owed) { return owed.peer == from && owed.stamp < notice.stamp; });
  const bool known = std::any_of(owed_.begin(), owed_.end(),
                                 [from](const Owed& owed) { return owed.peer == from; });
  if (known) return;
  owed_.push_back({from, notice.stamp, coordinator_->hand_over().last_round(),
                   notice.off_duty ? kNever : step.now.mono_us + PatienceUs() * 4 / 5});
}

void HomeDuty::OnHeard(NodeId from, const DutyHeard& heard) {
  if (heard.stamp == told_) std::erase(deaf_, from);
}

int64_t HomeDuty::NextDeadline() const {
  int64_t next_us = next_us_;
  for (const Owed& owed : owed_) next_us = std::min(next_us, owed.yield_us);
  return next_us;
}

bool HomeDuty::HasHandedBack(const NodeStep& step, Owed* owed) {
  const bool yields = step.now.mono_us >= owed->yield_us;
  if (yields) owed->yield_us = kNever;
  if (!context_->homes.IsOffDuty(owed->peer) && !context_->liveness.IsAlive(owed->peer)) {
    // This node is still home in its place.
    owed->last_round = coordinator_->hand_over().last_round();
    return false;
  }
  if (yields) coordinator_->YieldRoundsTo(step, owed->peer, owed->last_round);
  return !coordinator_->hand_over().HasRoundFor(owed->peer, owed->last_round);
}

void HomeDuty::GoOn(const NodeStep& step) {
  std::erase_if(owed_, [&](Owed& owed) {
    if (!HasHandedBack(step, &owed)) return false;
    step.Request(owed.peer, DutyHeard{.epoch = context_->epoch(), .stamp = owed.stamp});
    return true;
  });
  if (state_ == DutyState::kLeaves && !coordinator_->HasRounds()) {
    state_ = DutyState::kLeft;
    Announce(step, true);
    coordinator_->GoOn(step);
  } else if (state_ == DutyState::kYields && !coordinator_->HasRounds()) {
    GoOff(step);
    Announce(step, true);
    coordinator_->GoOn(step);
  } else if (state_ == DutyState::kComes && (deaf_.empty() || step.now.mono_us >= deadline_us_)) {
    CODE_PROBE_IF(context_, "requests/home-returns-unconfirmed", !deaf_.empty());
    state_ = DutyState::kOn;
    next_us_ = kNever;
    context_->homes.SetOverlapUntil(step.now.mono_us + 4 * PatienceUs());
    coordinator_->GoOn(step);
  }
}

}  // namespace cartwheel
