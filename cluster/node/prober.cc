#include "cluster/node/prober.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <vector>

#include "cluster/ring/sites.h"

namespace cartwheel {
namespace {

// The clocks of one site often go wrong together. So each site counts alike, whatever its size. A
// lone clock counts as half a site, and a joining site only breaks a tie.
RingClock::Weights WeighClocks(const ClusterState& whole, const NodeContext& context) {
  constexpr double kOfJoiningSite = 0.001;
  RingClock::Weights weights{1, {}};
  if (!whole.has_several_sites()) return weights;
  std::map<uint8_t, int> heard;
  for (const Member& member : whole.members) {
    if (member.id == context.self() || context.ring_clock.SkewOf(member.id)) ++heard[member.site];
  }
  for (const Member& member : whole.members) {
    const bool joins = SiteNumbered(whole, member.site)->status == SiteStatus::kJoining;
    weights.members.push_back((joins ? kOfJoiningSite : 1) / std::max(heard[member.site], 2));
    if (member.id == context.self()) weights.own = weights.members.back();
  }
  return weights;
}

}  // namespace

Ping Prober::MakePing(const Now& now) {
  Ping ping = context_.MakePing(now);
  if (!membership_.ready()) ping.epoch = 0;
  if (Has(context_.options.release.highest_level, Feature::kImports)) context_.tools.AddTo(&ping);
  return ping;
}

void Prober::DoubtClocks() {
  if (!context_.state->Has(Feature::kImports)) return;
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
  AskClocks(step);
}

void Prober::OnPong(const NodeStep& step, NodeId from, const Pong& pong) {
  context_.ring_clock.Heard(from, static_cast<int64_t>(pong.wall_ms),
                            static_cast<int64_t>(pong.request), step.now);
  JudgeClock(step);
  const auto now_us = static_cast<uint64_t>(step.now.mono_us);
  if (pong.request == 0 || pong.request > now_us) return;  // the ping was not of this run
  const auto took_us = static_cast<int64_t>(now_us - pong.request);
  context_.liveness.Measure(from, took_us, step.now.mono_us);
  context_.transit.Correct(from, pong.stamp, took_us, step.now.mono_us);
}

void Prober::AskClocks(const NodeStep& step) {
  const std::vector<Member>& members = membership_.state().members;
  const bool anew = context_.ring_clock.NoticeJump(step.now);
  const size_t count = std::min(members.size(), anew ? RingClock::kEnoughClocks + 1 : 2);
  for (size_t i = 0; i < count; ++i) {
    const NodeId member = members[next_clock_++ % members.size()].id;
    if (member == context_.self() || !context_.liveness.IsAlive(member)) continue;
    step.Request(member, MakePing(step.now));
  }
  JudgeClock(step);
  FollowClock(step);
}

void Prober::JudgeClock(const NodeStep& step) {
  const std::vector<NodeId> members = membership_.state().MemberIds();
  const auto live = std::count_if(members.begin(), members.end(), [this](NodeId member) {
    return member != context_.self() && context_.liveness.IsAlive(member);
  });
  const bool changed = context_.ring_clock.Judge(members, static_cast<size_t>(live),
                                                 WeighClocks(membership_.state(), context_));
  context_.replica.set_knows_time(!context_.ring_clock.may_be_ahead() &&
                                  doubted_epoch_ != membership_.state().epoch);
  if (!changed) return;
  const Member& self = context_.options.self;
  const std::string name =
      fmt::format("node {} ({}:{})", FormatNodeId(context_.self()), self.host, self.bus_port);
  if (context_.ring_clock.corrects()) {
    const int64_t skew_ms = context_.ring_clock.OwnSkew();
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("the clock of {} is {:.1f} s {} the ring's median: it goes by the median",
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
