// IndirectProbe asks the peers about a member that this node takes for down, as SWIM does. While
// one of them still hears the member, it stays a home, and programs go through that peer. So one
// bad link makes no second home. IndirectProbe writes its verdicts into Homes, and answers the
// peers' questions.
//
// A peer answers yes when the member has answered a new ping. Silence counts as no, after the time
// in which a request would have timed out. So each side of a network partition gets its own homes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class IndirectProbe {
 public:
  explicit IndirectProbe(NodeContext* context) : context_(context) {}

  // Asks now, unless a question is open. The member may still count as alive: a request is about
  // to time out, and the verdict should be ready by then.
  void AskAbout(const NodeStep& step, NodeId member);
  // Drops all verdicts, and asks about each member that is down.
  void AskAnew(const NodeStep& step);
  void OnRequest(const NodeStep& step, NodeId from, const ReachRequest& request);
  void OnResponse(const NodeStep& step, NodeId from, const ReachResponse& response);
  void OnPong(const NodeStep& step, NodeId from, const Pong& pong);

  // At the end of each step. Returns whether programs that wait for a verdict may go on.
  bool Finish(const NodeStep& step) {
    if (context_->liveness.TakeChanged()) FollowLiveness(step);
    return std::exchange(has_news_, false);
  }
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;
  // This node was paused for `us`.
  void Forgive(int64_t us);

 private:
  static constexpr size_t kMostAsked = 5;
  static constexpr size_t kMostAskers = 1024;

  // This node's question about one member.
  struct Case {
    uint64_t request = 0;
    int64_t asked_us = 0;
    std::vector<NodeId> silent;  // none: the question is closed
    NodeId hearer = 0;           // This peer can reach the node.
    bool was_down = false;
  };
  // This node's ping for the peers that have asked about one member.
  struct Check {
    int64_t pinged_us = 0;
    std::vector<std::pair<NodeId, uint64_t>> askers;
  };

  void FollowLiveness(const NodeStep& step);
  void Decide(NodeId member, NodeId hearer);
  // When the node's silence counts, if it was asked at `asked_us`.
  int64_t SilentAtUs(NodeId node, int64_t asked_us) const;
  int64_t DueUs(const Case& one) const;
  static void Reply(const NodeStep& step, NodeId member, Check* check, bool hears);

  NodeContext* context_;
  std::map<NodeId, Case> cases_;
  std::map<NodeId, Check> checks_;
  bool has_news_ = false;
};

}  // namespace cartwheel
