// The coordinator's side of read leases (docs/internals/leases.md). A replica's copy counts towards
// W only when the holders that it has named have stored the write, too. If a holder fails or is
// late, the coordinator has its lease revoked, and waits until that has run out.
#pragma once

#include <string_view>

#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

struct StoredCopy {
  NodeId node = 0;
  NodeId hint_for = 0;
  std::string_view holders;  // as the node has named them
};

void AddDebts(const NodeContext& context, const Now& now, const StoredCopy& copy,
              int64_t transfer_us, WriteOp* write);
// Adds the copy to the write. A large value gives the holders `transfer_us` more time.
inline void AddCopy(const NodeContext& context, const Now& now, const StoredCopy& copy,
                    int64_t transfer_us, WriteOp* write) {
  if (!copy.holders.empty()) AddDebts(context, now, copy, transfer_us, write);
  write->Stored(copy.node, copy.hint_for);
}

// Revokes the leases of the holders that are lost or late, and frees the copies whose grants have
// run out. Call it again at WriteOp::DebtsDueUs.
void SettleDebts(NodeContext* context, const NodeStep& step, Operation* op);
void OnRevoked(const Now& now, NodeId from, const RevokeResponse& response, WriteOp* write);

}  // namespace cartwheel
