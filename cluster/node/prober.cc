#include "cluster/node/prober.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <vector>

#include "cluster/links/link_gauge.h"
#include "cluster/ring/sites.h"

namespace cartwheel {
namespace {

// The clocks of one site often go wrong together. So each site counts alike, whatever its size. A
// lone clock counts as half a site. A site that joins or is away only breaks a tie.
std::vector<RingClock::Voter> WeighClocks(const ClusterState& whole) {
  constexpr double kOfTieBreaker = 0.001;
  std::vector<RingClock::Voter> voters;
  voters.reserve(whole.members.size());
  for (const Member& member : whole.members) voters.push_back({member.id});
  if (!whole.has_several_sites()) return voters;
  std::map<uint8_t, int> sizes;
  for (const Member& member : whole.members) ++sizes[member.site];
  for (size_t i = 0; i < voters.size(); ++i) {
    const uint8_t site = whole.members[i].site;
    const SiteStatus status = SiteNumbered(whole, site)->status;
    const bool breaks_ties = status == SiteStatus::kJoining || status == SiteStatus::kAway;
    voters[i].weight = (breaks_ties ? kOfTieBreaker : 1) / std::max(sizes[site], 2);
  }
  return voters;
}

}  // namespace

Ping Prober::MakePing(const Now& now) {
  Ping ping = context_.MakePing(now);
  if (!membership_.ready()) ping.epoch = 0;
  tools_.AddTo(&ping);
  return ping;
}

ToldTime Prober::TellTime(const Now& now) const {
  return membership_.ready() ? context_.ring_clock.Tell(now) : ToldTime();
}

void Prober::DoubtClocks() {
  doubted_epoch_ = context_.epoch();
  context_.replica.set_knows_time(false);
}

void Prober::Probe(const NodeStep& step) {
  next_us_ = step.now.mono_us + context_.options.node_timeout_ms * 1000 / 6;
  doubted_epoch_.reset();
  context_.liveness.Expire(step.now.mono_us);
  for (const NodeId node : context_.liveness.TakeSilentLinks(step.now.mono_us)) {
    step.effects->silent_links.push_back(node);
  }
  for (const NodeId node : context_.liveness.ToProbe(step.now.mono_us)) {
    step.Request(node, MakePing(step.now));
  }
  if (context_.full_disks.HasNews()) AnnounceRoom(step);
  AskClocks(step);
}

// Memory fills fast. The peers must stop minting values before this node's spare room is gone.
void Prober::AnnounceRoom(const NodeStep& step) {
  constexpr int64_t kPauseUs = 20'000;
  announces_us_ = step.now.mono_us + kPauseUs;
  context_.full_disks.Announce();
  PingNext(step, SIZE_MAX);
}

void Prober::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  context_.ring_clock.Heard(from, static_cast<int64_t>(pong.wall_ms), pong.time,
                            static_cast<int64_t>(pong.request), step.now);
  JudgeClock(step);
  const auto now_us = static_cast<uint64_t>(step.now.mono_us);
  if (pong.request == 0 || pong.request > now_us) return;  // the ping was not of this run
  const auto took_us = static_cast<int64_t>(now_us - pong.request);
  context_.liveness.Measure(from, took_us, step.now.mono_us);
  context_.links.OnPong(from, step.now.mono_us - took_us, step.now.mono_us);
  context_.transit.Correct(from, pong.stamp, took_us, step.now.mono_us);
  // A quick answer also gives a new run's offset. Its first request may have waited in a link.
  if (took_us < context_.timeouts.ReplicaUs() / 10)
    context_.transit.Waited(from, pong.stamp, step.now.mono_us);
}

void Prober::PingNext(const NodeStep& step, size_t count) {
  const std::vector<Member>& members = membership_.state().members;
  for (size_t i = 0; i < std::min(count, members.size()); ++i) {
    const NodeId member = members[next_clock_++ % members.size()].id;
    if (member == context_.self() || !context_.liveness.IsAlive(member)) continue;
    step.Request(member, MakePing(step.now));
  }
}

void Prober::AskClocks(const NodeStep& step) {
  PingNext(step, context_.ring_clock.NoticeJump(step.now) ? SIZE_MAX : 2);
  JudgeClock(step);
  FollowClock(step);
}

void Prober::JudgeClock(const NodeStep& step) {
  const ClusterState& state = membership_.state();
  RingClock& clock = context_.ring_clock;
  const auto live = std::ranges::count_if(state.members, [this](const Member& member) {
    return member.id != context_.self() && context_.liveness.IsAlive(member.id);
  });
  const std::vector<RingClock::Voter> voters = WeighClocks(state);
  const bool was_disputed = clock.is_disputed();
  const RingClock::Verdict verdict =
      clock.Judge({.members = voters,
                   .self = context_.self(),
                   .live_peers = static_cast<size_t>(live),
                   .answer_life_us = std::max<int64_t>(context_.options.node_timeout_ms * 1000,
                                                       3 * context_.timeouts.ReplicaUs()),
                   .has_strict = !state.strict.empty()},
                  step.now);
  // The rest of this turn still runs at the time before the verdict.
  const bool is_turn_ahead =
      step.now.wall_ms > clock.Correct(step.now).wall_ms + RingClock::kTolerableMs;
  context_.replica.set_knows_time(!clock.may_be_ahead() && doubted_epoch_ != state.epoch &&
                                  !is_turn_ahead);
  if (verdict.asks_all) PingNext(step, SIZE_MAX);
  if (verdict.stepped_ms != 0) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("the ring's time steps by {:+.1f} s at this node, to follow the other members",
                     static_cast<double>(verdict.stepped_ms) / 1000)});
  }
  if (clock.is_disputed() && !was_disputed) {
    step.effects->log.push_back({LogLevel::kWarning,
                                 "the members' clocks differ, and no majority has confirmed the "
                                 "ring's time: check the time service of every node"});
  }
  LogOwnClock(step);
}

void Prober::LogOwnClock(const NodeStep& step) {
  // The warning ends at half of its threshold, so that it does not flap.
  int64_t skew_ms = context_.ring_clock.OwnSkew();
  if (std::abs(skew_ms) <= RingClock::kTolerableMs / (logged_skew_ms_ == 0 ? 1 : 2)) skew_ms = 0;
  if (std::abs(skew_ms - logged_skew_ms_) <= RingClock::kTolerableMs / 2) return;
  logged_skew_ms_ = skew_ms;
  const Member& self = context_.options.self;
  const std::string name =
      fmt::format("node {} ({}:{})", FormatNodeId(context_.self()), self.host, self.bus_port);
  if (skew_ms != 0) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("the clock of {} is {:.1f} s {} the ring's time, which the node uses instead",
                     name, static_cast<double>(std::abs(skew_ms)) / 1000,
                     skew_ms < 0 ? "behind" : "ahead of")});
  } else {
    step.effects->log.push_back(
        {LogLevel::kNotice, fmt::format("the clock of {} agrees with the ring again", name)});
  }
}

// A wrong clock mints versions ahead of all other nodes' writes and flushes. Once the wall clock is
// right again, this function sets the hybrid clock back.
void Prober::FollowClock(const NodeStep& step) {
  uint64_t flushed = 0;
  for (const auto& [db, time] : membership_.state().flushed_before) {
    flushed = std::max(flushed, time);
  }
  const int64_t latest_ms = std::max(step.now.wall_ms, HybridClock::ToWall(flushed));
  const int64_t now_ms = HybridClock::ToWall(context_.clock.last());
  if (now_ms <= latest_ms + context_.options.max_clock_skew_ms) return;
  context_.clock.Return(flushed, step.now.wall_ms);
}

}  // namespace cartwheel
