// CountAnswers: a replica's side of DBSIZE (docs/internals/requests.md). If this node has stored
// anything since its last count, copies of that may still be on their way. It then pings the other
// replicas, behind those copies, and keeps its answer until their pongs are here.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/api/survey.h"
#include "cluster/messages/messages.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class CountAnswers {
 public:
  explicit CountAnswers(NodeContext* context) : context_(context) {}

  void OnRequest(const NodeStep& step, NodeId from, const CountRequest& request);
  void OnPong(const NodeStep& step, NodeId from, const Pong& pong);
  // Sends the answers that wait for nobody, or have waited long enough.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return held_.NextDeadline(); }

 private:
  struct Held {
    NodeId to = 0;
    uint64_t request = 0;
    uint64_t placement = 0;
    std::string counts;
    uint64_t applied = 0;  // the engine's sequence when the pings left
    int64_t pinged_us = 0;
  };

  NodeContext* context_;
  Surveys<Held> held_;
  uint64_t next_id_ = 0;
  uint64_t delivered_ = 0;  // no copy of a write up to this sequence is on its way
  // Until then, a count under way may have begun before the last copies arrived.
  int64_t recounts_until_us_ = INT64_MIN;
};

}  // namespace cartwheel
