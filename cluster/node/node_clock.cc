// The part of Node that keeps its clock in step with the ring's (cluster/context/ring_clock.h).
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "cluster/node/node_parts.h"

namespace cartwheel {

// Pings the next two members for their time. After a start or a clock jump, pings enough to judge.
void Node::Parts::AskClocks(const Turn& turn) {
  const std::vector<Member>& members = membership.state().members;
  const bool anew = context.ring_clock.NoticeJump(turn.now);
  const size_t count = std::min(members.size(), anew ? RingClock::kEnoughClocks + 1 : 2);
  for (size_t i = 0; i < count; ++i) {
    const NodeId member = members[next_clock++ % members.size()].id;
    if (member == context.self() || !context.liveness.IsAlive(member)) continue;
    turn.Request(member, MakePing(turn.now));
  }
  JudgeClock(turn);
  FollowClock(turn);
}

void Node::Parts::JudgeClock(const Turn& turn) {
  const std::vector<NodeId> members = membership.state().MemberIds();
  const auto live = std::count_if(members.begin(), members.end(), [this](NodeId member) {
    return member != context.self() && context.liveness.IsAlive(member);
  });
  const bool changed = context.ring_clock.Judge(members, static_cast<size_t>(live));
  context.replica.set_knows_time(!context.ring_clock.may_be_ahead());
  if (!changed) return;
  const Member& self = context.options.self;
  const std::string name =
      fmt::format("node {} ({}:{})", FormatNodeId(context.self()), self.host, self.bus_port);
  if (context.ring_clock.corrects()) {
    const int64_t skew_ms = context.ring_clock.OwnSkew();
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
void Node::Parts::FollowClock(const Turn& turn) {
  uint64_t flushed = 0;
  for (const auto& [db, time] : membership.state().flushed_before) {
    flushed = std::max(flushed, time);
  }
  const int64_t latest_ms = std::max(turn.now.wall_ms, HybridClock::ToWall(flushed));
  const int64_t now_ms = HybridClock::ToWall(context.clock.last());
  if (now_ms <= latest_ms + context.options.max_clock_skew_ms) return;
  context.clock.Return(flushed, turn.now.wall_ms);
}

}  // namespace cartwheel
