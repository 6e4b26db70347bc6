#include "cluster/membership/changes/decider.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/api/read_lease.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/sites.h"

namespace cartwheel {

Decider::Decider(const NodeOptions& options, const Uses& uses)
    : options_(options),
      clock_(*uses.clock),
      ring_(*uses.ring),
      gossip_(*uses.gossip),
      judge_(*uses.judge),
      departure_(*uses.departure),
      flush_waits_(*uses.flush_waits),
      register_(options.id, options.replica_timeout_ms * 1000, uses.random) {}

int64_t Decider::NextDeadline() const {
  int64_t next = register_.NextDeadline();
  for (const Wish& wish : wishes_) next = std::min(next, wish.deadline_us);
  return after_leases_.empty() ? next : std::min(next, after_leases_.front().deadline_us);
}

// --- states ---

void Decider::Adopt(ControlStep step, ClusterState state) {
  const Member* const was = ring_.state().Find(ring_.self());
  const Site* const site = SiteOfMember(ring_.state(), ring_.self());
  const bool was_leaving = (was != nullptr && was->status == MemberStatus::kLeaving) ||
                           (site != nullptr && site->status == SiteStatus::kLeaving);
  if (ring_.IsOurs(state.ring_id)) {
    for (auto at = state.history.rbegin(); at != state.history.rend(); ++at) {
      if (at->epoch <= ring_.state().epoch) continue;
      step.Log(LogLevel::kNotice, fmt::format("ring epoch {}: {}", at->epoch, at->what));
    }
  }
  // A node that starts adopts its own state again.
  const PlacementStrategy placement = state.settings.placement;
  const bool is_news = was == nullptr || state.epoch == ring_.state().epoch ||
                       placement != ring_.state().settings.placement;
  if (is_news && options_.placement_given && options_.settings.placement != placement) {
    step.Log(LogLevel::kWarning, OtherPlacementHolds(options_.settings.placement, placement));
  }
  ring_.Adopt(std::move(state), step.now.mono_us);
  const ClusterState& adopted = ring_.state();
  for (const auto& [db, time] : adopted.flushed_before) {
    if (clock_.last() <= time) clock_.TickAbove(time, step.now.wall_ms);
  }
  if (ring_.removed()) return BeRemoved(step, was_leaving);
  const std::vector<NodeId> voters = VotersOf(adopted);
  std::vector<NodeId> guests = adopted.MemberIds();
  std::erase_if(guests, [&voters](NodeId node) { return Contains(voters, node); });
  register_.Open(adopted.ring_id, adopted.epoch + 1, voters, std::move(guests));
  CODE_PROBE_IF(this, "membership/vote-outlasts-restart", acceptor().accepted.counter != 0);
  proposed_serial_ = 0;
  WishToUpdateSelf(step);
  if (adopted.key_is_provisional && !Wishes(Wish::Kind::kKey)) {
    Add({.kind = Wish::Kind::kKey, .key = options_.context_key});
  }
  Settle(step);
}

void Decider::BeRemoved(ControlStep step, bool was_leaving) {
  for (const Wish& wish : wishes_) {
    if (wish.kind == Wish::Kind::kSites && HasComeTrue(ring_, wish)) GrantWish(step, ring_, wish);
  }
  wishes_.clear();
  after_leases_.clear();
  register_.Close();
  if (was_leaving) return departure_.Begin(step);
  step.effects->stop =
      fmt::format("this node was removed from its ring (epoch {})", ring_.state().epoch);
}

void Decider::GiveUpRing(ControlStep step) {
  for (const Wish& wish : wishes_) {
    if (wish.client_op_id) step.Reply(*wish.client_op_id, Loading{});
  }
  wishes_.clear();
  after_leases_.clear();
  register_.Close();
  ring_.GiveUp();
}

// --- wishes ---

void Decider::Add(Wish wish) {
  wish.serial = next_serial_++;
  wishes_.push_back(std::move(wish));
}

void Decider::Submit(ControlStep step, Wish wish) {
  Add(std::move(wish));
  Propose(step);
}

void Decider::SubmitUnlessTrue(ControlStep step, Wish wish) {
  Add(std::move(wish));
  Settle(step);
  Propose(step);
}

void Decider::SubmitAfterLeases(ControlStep step, Wish wish) {
  if (!ring_.state().HasHadReadLeases()) return Submit(step, std::move(wish));
  CODE_PROBE(this, "membership/switch-awaits-leases");
  wish.deadline_us = step.now.mono_us + kLongestGrantUs;
  after_leases_.push_back(std::move(wish));
}

bool Decider::Wishes(Wish::Kind kind, uint64_t placement_version) const {
  const auto is_such = [&](const Wish& wish) {
    return wish.kind == kind && wish.placement_version == placement_version;
  };
  return std::ranges::any_of(wishes_, is_such) || std::ranges::any_of(after_leases_, is_such);
}

bool Decider::Renew(const Wish& join) {
  for (Wish& wish : wishes_) {
    if (wish.kind != Wish::Kind::kJoin || wish.member.id != join.member.id) continue;
    wish.deadline_us = join.deadline_us;
    return true;
  }
  return false;
}

// A member that came back with another address, zone or weight tells the ring.
void Decider::WishToUpdateSelf(ControlStep step) {
  Wish wish{.kind = Wish::Kind::kUpdate, .member = options_.self};
  wish.member.id = ring_.self();
  wish.member.status = ring_.state().Find(ring_.self())->status;
  const uint32_t granted = GrantedWeight(ring_.state(), wish.member);
  if (const Result<void> fits = CheckWeight(wish.member.weight_thousandths, granted); !fits) {
    step.Log(LogLevel::kWarning, "this node keeps its weight, because " + fits.error().message);
  }
  if (HasComeTrue(ring_, wish) || Wishes(Wish::Kind::kUpdate)) return;
  step.Log(LogLevel::kNotice, "this node's address, zone or weight is new: telling the ring");
  Add(std::move(wish));
}

// Grants the wishes that have come true.
void Decider::Settle(ControlStep step) {
  std::erase_if(after_leases_, [&](const Wish& wish) { return HasComeTrue(ring_, wish); });
  std::erase_if(wishes_, [&](const Wish& wish) {
    if (!HasComeTrue(ring_, wish)) return false;
    GrantWish(step, ring_, wish);
    return true;
  });
}

void Decider::ExpireWishes(ControlStep step) {
  for (; !after_leases_.empty() && after_leases_.front().deadline_us <= step.now.mono_us;
       after_leases_.pop_front()) {
    after_leases_.front().deadline_us = INT64_MAX;
    Add(std::move(after_leases_.front()));
  }
  std::erase_if(wishes_, [&](const Wish& wish) {
    if (step.now.mono_us < wish.deadline_us) return false;
    const bool asked = wish.serial == proposed_serial_;
    if (wish.client_op_id) {
      const auto bounded = [](size_t n) { return static_cast<uint8_t>(std::min<size_t>(n, 255)); };
      step.Reply(*wish.client_op_id, NoQuorum{'W', bounded(register_.majority()),
                                              bounded(asked ? register_.answered() : 1)});
    }
    CODE_PROBE_IF(this, "membership/proposal-given-up", asked);
    if (asked) register_.Cancel();
    return true;
  });
}

void Decider::Propose(ControlStep step) {
  while (ring_.ready() && !wishes_.empty() && !register_.proposing()) {
    const Wish& wish = wishes_.front();
    if (const Result<void> possible = MayWish(ring_, wish); !possible) {
      RefuseWish(step, wish, possible.error());
      wishes_.pop_front();
      continue;
    }
    proposed_serial_ = wish.serial;
    Register::Output output;
    register_.Propose(At(step), ChangeOf(wish, step.now.wall_ms), &output);
    CarryOut(step, output);
  }
}

Register::Change Decider::ChangeOf(const Wish& wish, int64_t wall_ms) const {
  return [this, wish, wall_ms](uint64_t clock) -> std::optional<std::string> {
    // Another site hears of a flush late. Its EXPIREs and INCRs until then must save no value.
    if (ring_.state().has_several_sites()) {
      clock = std::max(clock, HybridClock::FromWall(step_wall_ms_ + options_.replica_timeout_ms));
    }
    // A member whose clock is far ahead must not flush future writes.
    const uint64_t latest = HybridClock::FromWall(wall_ms + options_.max_clock_skew_ms);
    const Result<ClusterState> next = WithWish(ring_, wish, std::min(clock, latest), wall_ms);
    if (!next) return std::nullopt;
    std::string bytes;
    EncodeState(*next, &bytes);
    return bytes;
  };
}

// --- the register ---

Register::At Decider::At(ControlStep step) {
  step_wall_ms_ = step.now.wall_ms;
  return {step.now.mono_us, clock_.Tick(step.now.wall_ms)};
}

template <typename Message>
void Decider::PassOn(ControlStep step, NodeId from, const Message& message) {
  Register::Output output;
  register_.Receive(At(step), from, message, &output);
  CarryOut(step, output);
}

void Decider::Receive(ControlStep step, NodeId from, const Prepare& message) {
  if (gossip_.IsCurrent(step, from, message.name, message.epoch)) PassOn(step, from, message);
}

void Decider::Receive(ControlStep step, NodeId from, const Promise& message) {
  if (!ring_.IsOurs(message.name) || message.epoch != ring_.state().epoch + 1) return;
  if (message.accepted.counter != 0 && !judge_.MayDecide(step, from, message.value)) return;
  CODE_PROBE_IF(this, "membership/promise-refused", !message.granted);
  PassOn(step, from, message);
}

void Decider::Receive(ControlStep step, NodeId from, const Accept& message) {
  if (!gossip_.IsCurrent(step, from, message.name, message.epoch)) return;
  if (judge_.MayDecide(step, from, message.value)) PassOn(step, from, message);
}

void Decider::Receive(ControlStep step, NodeId from, const Accepted& message) {
  CODE_PROBE_IF(this, "membership/value-refused", !message.granted);
  PassOn(step, from, message);
}

void Decider::TickRegister(ControlStep step) {
  Register::Output output;
  register_.Tick(At(step), &output);
  CarryOut(step, output);
}

void Decider::CarryOut(ControlStep step, const Register::Output& output) {
  for (const Register::Send& send : output.sends) {
    step.effects->outbox.Add(send.to, send.response, 0, send.frame);
  }
  if (output.decision) Decided(step, *output.decision);
}

void Decider::Decided(ControlStep step, const Register::Decision& decision) {
  Result<ClusterState> state = DecodeState(decision.value);
  CHECK(state.has_value());  // it is ours, or was checked on arrival
  CODE_PROBE_IF(this, "membership/accepted-value-finished", !decision.own);
  const bool flush = decision.own && !wishes_.empty() &&
                     wishes_.front().serial == proposed_serial_ && wishes_.front().must_spread();
  if (flush) {
    // With several sites the flush lies ahead, so it also takes the next writes of a cut-off node.
    const bool lies_ahead =
        state->has_several_sites() && state->flushed_before != ring_.state().flushed_before;
    std::vector<NodeId> unaware = lies_ahead ? state->MemberIds() : ring_.LivePeers();
    std::erase(unaware, ring_.self());
    const bool leaves_out = unaware.size() + 1 < state->members.size();
    flush_waits_.Add({*wishes_.front().client_op_id, state->epoch,
                      step.in_ms(options_.replica_timeout_ms), std::move(unaware),
                      state->HasHadReadLeases(), leaves_out});
    wishes_.pop_front();
  }
  std::vector<NodeId> told = ring_.state().MemberIds();  // removed members must hear of it too
  for (const Member& member : state->members) {
    if (!Contains(told, member.id)) told.push_back(member.id);
  }
  Adopt(step, *std::move(state));
  for (const NodeId member : told) {
    if (member != ring_.self()) gossip_.PushState(step, member, false, flush);
  }
  flush_waits_.Tick(step);
}

}  // namespace cartwheel
