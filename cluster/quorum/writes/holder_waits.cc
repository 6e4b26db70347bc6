#include "cluster/quorum/writes/holder_waits.h"

#include <algorithm>

#include "cluster/leases/grants.h"

namespace cartwheel {
namespace {

// It leaves most of the deadline to the revocation.
int64_t LongestWaitUs(const NodeContext& context) { return context.timeouts.ReplicaUs() / 4; }

bool MayStillStore(const NodeContext& context, const Operation& op, NodeId holder) {
  return op.FindAsked(holder) != nullptr && !op.HasFailed(holder) &&
         context.liveness.IsPrompt(holder);
}

void AwaitEndOfGrant(const Now& now, int64_t left_us, WriteOp::Debt* debt) {
  debt->state = WriteOp::Debt::State::kRevoked;
  debt->due_us = now.mono_us + WithDriftUs(left_us);
}

}  // namespace

void AddDebts(const NodeContext& context, const Now& now, const StoredCopy& copy,
              int64_t transfer_us, WriteOp* write) {
  if (write->HasStored(copy.node)) return;
  ForEachHolder(copy.holders, [&](uint8_t r, NodeId holder) {
    // No read has to show a write whose quorum may miss its own.
    if (write->needed() + r <= context.ring->n() && !context.ring->in_motion()) return;
    if (write->HasStored(holder)) return;
    const int64_t patience_us = std::min(context.PatienceUs(holder), LongestWaitUs(context));
    write->debts().push_back({copy.node, holder, now.mono_us + patience_us + transfer_us});
  });
}

void SettleDebts(NodeContext* context, const NodeStep& step, Operation* op) {
  using State = WriteOp::Debt::State;
  const int64_t now_us = step.now.mono_us;
  for (WriteOp::Debt& debt : op->write.debts()) {
    const bool is_lost = debt.state == State::kOpen && !MayStillStore(*context, *op, debt.holder);
    if (debt.state == State::kRevoked || (!is_lost && now_us < debt.due_us)) continue;
    if (debt.grantor == context->self()) {
      AwaitEndOfGrant(step.now, context->grants.Revoke(step.now, debt.holder), &debt);
      continue;
    }
    CODE_PROBE_IF(context, "quorum/revocation-repeated", debt.state == State::kAsked);
    step.Request(debt.grantor, RevokeRequest{op->id, context->epoch(), debt.holder});
    debt.state = State::kAsked;
    debt.due_us = now_us + LongestWaitUs(*context);
  }
  std::erase_if(op->write.debts(), [&](const WriteOp::Debt& debt) {
    const bool is_over = debt.state == State::kRevoked && now_us >= debt.due_us;
    CODE_PROBE_IF(context, "quorum/copy-counts-without-holder", is_over);
    return is_over;
  });
}

void OnRevoked(const Now& now, NodeId from, const RevokeResponse& response, WriteOp* write) {
  for (WriteOp::Debt& debt : write->debts()) {
    if (debt.grantor == from && debt.holder == response.holder &&
        debt.state == WriteOp::Debt::State::kAsked)
      AwaitEndOfGrant(now, response.left_us, &debt);
  }
}

}  // namespace cartwheel
