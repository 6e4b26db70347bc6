// A replica's side of SCAN and DBSIZE. cluster/requests/ranges/range_coordinator.h asks.
#pragma once

#include <optional>

#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"
#include "cluster/requests/ranges/local_keys.h"

namespace cartwheel {

// Returns nothing if the request is parked (cluster/context/waits.h). `from` may be this node.
std::optional<LocalPage> PageFor(NodeContext* context, const NodeStep& step, NodeId from,
                                 const ScanRequest& request);
void AnswerScan(NodeContext* context, const NodeStep& step, NodeId from,
                const ScanRequest& request);
void AnswerCount(NodeContext* context, const NodeStep& step, NodeId from,
                 const CountRequest& request);

}  // namespace cartwheel
