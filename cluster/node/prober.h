// Prober: pings the members, and learns from their answers. An answer shows that a member lives,
// how fast its link is, and what its clock says. So the prober also keeps this node's clock in step
// with the ring's (cluster/shared/ring_clock.h). It does not act on a member that goes down or
// returns.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "cluster/membership/membership.h"
#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"
#include "cluster/shared/node_step.h"
#include "cluster/shared/tool_watch.h"

namespace cartwheel {

class Prober {
 public:
  // All three outlive this.
  Prober(NodeContext* context, const Membership* membership, ToolWatch* tools)
      : context_(*context), membership_(*membership), tools_(*tools) {}

  void Start(const Now& now) { next_us_ = now.mono_us; }
  int64_t NextDeadline() const {
    return context_.full_disks.HasNews() ? std::min(next_us_, announces_us_) : next_us_;
  }
  // Call this at the deadline. Takes silent members for down, ends silent links, and pings.
  void Probe(const NodeStep& step);
  // Pings the next two members for their time. After a start or a clock jump, pings all.
  void AskClocks(const NodeStep& step);
  void OnPong(const NodeStep& step, NodeId from, const Pong& pong);
  Ping MakePing(const Now& now);
  // For a pong.
  ToldTime TellTime(const Now& now) const;
  // A peer knows a later cluster state, in which an import may hold a database's clock. So the
  // replica empties no expired value until this node has that state, or until the next probe.
  void DoubtClocks();

 private:
  void PingNext(const NodeStep& step, size_t count);
  void AnnounceRoom(const NodeStep& step);
  void JudgeClock(const NodeStep& step);
  void LogOwnClock(const NodeStep& step);
  void FollowClock(const NodeStep& step);

  NodeContext& context_;
  const Membership& membership_;
  ToolWatch& tools_;
  int64_t next_us_ = 0;
  int64_t announces_us_ = 0;  // the earliest time for the next news of this node's room
  std::optional<uint64_t> doubted_epoch_;
  size_t next_clock_ = 0;       // the index of the next member to ask for its time
  int64_t logged_skew_ms_ = 0;  // 0: the log says that this machine's clock is right
};

}  // namespace cartwheel
