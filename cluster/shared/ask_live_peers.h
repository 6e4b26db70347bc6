// AskLivePeers begins a Survey (cluster/api/survey.h) with a data message.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "cluster/api/survey.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Sends the request to each of the nodes, except this one and those that are down.
template <typename Request>
Survey AskLivePeers(const NodeContext& context, const NodeStep& step, std::span<const NodeId> nodes,
                    const Request& request, int64_t patience_us) {
  std::vector<NodeId> asked;
  for (const NodeId node : nodes) {
    if (node == context.self() || !context.liveness.IsAlive(node)) continue;
    asked.push_back(node);
    step.Request(node, request);
  }
  return {std::move(asked), step.now.mono_us + patience_us};
}

}  // namespace cartwheel
