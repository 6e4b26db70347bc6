// Deliveries lets a node wait until published messages have reached the nodes of its site. Messages
// of one sender keep their order by themselves. Those of two senders keep it only if the second one
// waits here (docs/internals/pubsub.md#order). It needs level 5.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>

#include "cluster/api/types.h"
#include "cluster/messages/audience_messages.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

struct NodeContext;

class Deliveries {
 public:
  using Then = std::function<void(const NodeStep&)>;

  explicit Deliveries(NodeContext* context) : context_(context) {}

  void NoteSent(NodeId recipient) { unconfirmed_[recipient] = ++sent_; }
  bool HasUnconfirmed() const { return !unconfirmed_.empty(); }
  // Calls `then` when all that these nodes have sent so far has arrived, or after half of
  // replica-timeout at most. That may be at once. This node may be among them.
  void Await(const NodeStep& step, std::span<const NodeId> senders, Then then);

  void On(const NodeStep& step, NodeId from, const DeliveryQuery& query);
  void On(const NodeStep& step, NodeId from, const DeliveryReport& report);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return due_us_; }

 private:
  struct Waiter {
    std::set<NodeId> open;
    uint64_t sent;  // `sent_` when it began
    int64_t until_us;
    Then then;
  };

  NodeContext* context_;
  uint64_t sent_ = 0;
  std::map<NodeId, uint64_t> unconfirmed_;  // `sent_` at the last message to each
  std::map<uint64_t, Waiter> waiters_;      // by their requests
  // These have let a wait run out. Nobody waits for them until they report again.
  std::set<NodeId> silent_;
  int64_t due_us_ = INT64_MAX;
};

}  // namespace cartwheel
