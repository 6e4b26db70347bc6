// The rules by which a put replaces the earlier writes that its minter has missed
// (docs/internals/versions.md). The replicas that store the delta report those writes. Any two
// quorums share a replica, so the first W answers name them all. The put then gets a second
// version, which replaces them. These functions only change the Operation. Minting and Storing call
// them.
#pragma once

#include "cluster/quorum/operations/operation.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Whether the replicas report on this write. A DEL or a round has read them before. In a cache the
// later version wins anyway.
inline bool WantsReports(const Operation& op) {
  return op.type == OperationType::kPut && !op.is_second && !op.answered && !op.cache;
}

void NoteUnreplaced(Operation* op, const Unreplaced& unreplaced);
// A node of the quorum may lack acknowledged writes, so the other replicas get some time to report.
void HearAllReplicas(const NodeContext& context, const Now& now, Operation* op);
// Whether the put must wait for a report, although it has its W copies.
bool AwaitsReports(const NodeContext& context, const Now& now, const Operation& op);

// Makes op->version the second version, and returns true. Returns false if the put needs none.
bool PrepareSecondVersion(const NodeContext& context, Operation* op);

}  // namespace cartwheel
