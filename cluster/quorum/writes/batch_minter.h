// The minter's side of a batch of SETs or DELs (cluster/quorum/writes/write_batches.h).
#pragma once

#include "cluster/messages/batch_messages.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/quorum/writes/batched_put.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Returns nothing if the write needs more than a cell.
std::optional<StoredBytes> MintBatched(NodeContext* context, const Now& now, const Position& place,
                                       const BatchedPut& put, uint64_t operation, bool deletes);

// Mints the usual SETs as cells. `service` gets each other one as a MintRequest, and answers it.
void AnswerMintsRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                        NodeId from, const MintsRequest& request);

}  // namespace cartwheel
