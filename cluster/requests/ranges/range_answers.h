// A replica's side of SCAN and DBSIZE. cluster/requests/ranges/range_coordinator.h asks.
#pragma once

#include "cluster/context/node_context.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

void AnswerScan(NodeContext* context, const NodeStep& step, NodeId from,
                const ScanRequest& request);
void AnswerCount(NodeContext* context, const NodeStep& step, NodeId from,
                 const CountRequest& request);

}  // namespace cartwheel
