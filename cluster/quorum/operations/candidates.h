// These functions choose the next node for an operation, and check on a node that owes an answer.
// Reads and writes share both (docs/internals/requests.md).
#pragma once

#include "cluster/quorum/operations/operation.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// If a tick is later than this, it suspects no peer of a stall: answers may wait in the sockets.
inline constexpr int64_t kLateForDoubtUs = 5'000;

// Returns the next node to ask in this stage, or 0 if none is left. It never returns `except`. With
// `self_first`, this node comes first if it is a replica. Then come the live replicas, the live
// fallbacks, and last the replicas that seem down.
NodeId NextCandidate(const NodeContext& context, const Operation& op, bool self_first,
                     NodeId except = 0);

// The node is slow to answer. Pings it, or notes that it stalls.
void Doubt(NodeContext* context, const NodeStep& step, NodeId node);
// Doubts each peer that owes an answer to this read or mint.
void DoubtSilent(NodeContext* context, const NodeStep& step, const Operation& op);

}  // namespace cartwheel
