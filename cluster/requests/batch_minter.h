// The minter's side of a batch of SETs (cluster/requests/writes/write_batches.h).
#pragma once

#include "cluster/context/node_context.h"
#include "cluster/messages/batch_messages.h"
#include "cluster/requests/replica_service.h"

namespace cartwheel {

// Mints the usual SETs as cells. `service` gets each other one as a MintRequest, and answers it.
void AnswerMintsRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                        NodeId from, const MintsRequest& request);

}  // namespace cartwheel
