#include "cluster/node/prober.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace cartwheel {

Ping Prober::MakePing(const Now& now) {
  Ping ping = context_.MakePing(now);
  if (!membership_.ready()) ping.epoch = 0;
  return ping;
}

void Prober::Probe(const Turn& turn) {
  next_us_ = turn.now.mono_us + context_.options.node_timeout_ms * 1000 / 6;
  context_.liveness.Expire(turn.now.mono_us);
  for (const NodeId node : context_.liveness.ToProbe(turn.now.mono_us)) {
    turn.Request(node, MakePing(turn.now));
  }
  AskClocks(turn);
}

void Prober::OnPong(const Turn& turn, NodeId from, const Pong& pong) {
  context_.ring_clock.Heard(from, static_cast<int64_t>(pong.wall_ms),
                            static_cast<int64_t>(pong.request), turn.now);
  JudgeClock(turn);
  const auto now_us = static_cast<uint64_t>(turn.now.mono_us);
  if (pong.request == 0 || pong.request > now_us) return;  // the ping was not of this run
  const auto took_us = static_cast<int64_t>(now_us - pong.request);
  context_.liveness.Measure(from, took_us, turn.now.mono_us);
  context_.transit.Correct(from, pong.stamp, took_us, turn.now.mono_us);
}

void Prober::AskClocks(const Turn& turn) {
  const std::vector<Member>& members = membership_.state().members;
  const bool anew = context_.ring_clock.NoticeJump(turn.now);
  const size_t count = std::min(members.size(), anew ? RingClock::kEnoughClocks + 1 : 2);
  for (size_t i = 0; i < count; ++i) {
    const NodeId member = members[next_clock_++ % members.size()].id;
    if (member == context_.self() || !context_.liveness.IsAlive(member)) continue;
    turn.Request(member, MakePing(turn.now));
  }
  JudgeClock(turn);
  FollowClock(turn);
}

void Prober::JudgeClock(const Turn& turn) {
  const std::vector<NodeId> members = membership_.state().MemberIds();
  const auto live = std::count_if(members.begin(), members.end(), [this](NodeId member) {
    return member != context_.self() && context_.liveness.IsAlive(member);
  });
  const bool changed = context_.ring_clock.Judge(members, static_cast<size_t>(live));
  context_.replica.set_knows_time(!context_.ring_clock.may_be_ahead());
  if (!changed) return;
  const Member& self = context_.options.self;
  const std::string name =
      fmt::format("node {} ({}:{})", FormatNodeId(context_.self()), self.host, self.bus_port);
  if (context_.ring_clock.corrects()) {
    const int64_t skew_ms = context_.ring_clock.OwnSkew();
    turn.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("the clock of {} is {:.1f} s {} the ring's median: it goes by the median",
                     name, static_cast<double>(std::abs(skew_ms)) / 1000,
                     skew_ms < 0 ? "behind" : "ahead of")});
  } else {
    turn.effects->log.push_back(
        {LogLevel::kNotice, fmt::format("the clock of {} agrees with the ring again", name)});
  }
}

// A wrong clock mints versions ahead of all other nodes' writes and flushes. Once the wall clock is
// right again, this function sets the hybrid clock back.
void Prober::FollowClock(const Turn& turn) {
  uint64_t flushed = 0;
  for (const auto& [db, time] : membership_.state().flushed_before) {
    flushed = std::max(flushed, time);
  }
  const int64_t latest_ms = std::max(turn.now.wall_ms, HybridClock::ToWall(flushed));
  const int64_t now_ms = HybridClock::ToWall(context_.clock.last());
  if (now_ms <= latest_ms + context_.options.max_clock_skew_ms) return;
  context_.clock.Return(flushed, turn.now.wall_ms);
}

}  // namespace cartwheel
