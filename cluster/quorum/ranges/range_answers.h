// A replica's side of SCAN. cluster/quorum/ranges/range_coordinator.h asks.
#pragma once

#include <optional>

#include "cluster/messages/messages.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Returns nothing if the request is parked (cluster/shared/waits.h). `from` may be this node.
std::optional<LocalPage> PageFor(NodeContext* context, const NodeStep& step, NodeId from,
                                 const ScanRequest& request);
void AnswerScan(NodeContext* context, const NodeStep& step, NodeId from,
                const ScanRequest& request);

}  // namespace cartwheel
