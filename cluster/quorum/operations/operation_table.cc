#include "cluster/quorum/operations/operation_table.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace cartwheel {

Operation* OperationTable::Allocate(const NodeStep& step, OperationType type, Key&& key) {
  Operation* op = AllocateAt(step, type, context_->Locate(key.db, key.bytes).position);
  op->key = std::move(key);
  return op;
}

Operation* OperationTable::AllocateAt(const NodeStep& step, OperationType type,
                                      const Position& position) {
  Operation* const op = Take();
  op->type = type;
  op->started_us = step.now.mono_us;
  op->position = position;
  if (context_->SharesCache()) op->cache = std::make_unique<CacheOp>(context_);
  op->final_us = step.now.mono_us + 2 * StageUs(*op);
  Schedule(*op);
  return op;
}

void OperationTable::Free(Operation* op) {
  if (op->cache) {
    op->cache->EndWriting([op](NodeId node) { return op->write.HasStored(node); });
    op->cache.reset();
  }
  DropAlias(op);
  SetStage(op, Stage::kFree);
  op->Clear();
  timetable_->Release(op->id);
}

void OperationTable::EnterStage(const NodeStep& step, Operation* op, Stage stage) {
  SetStage(op, stage);
  op->asked.clear();
  op->failed.clear();
  op->hedge_us = kNoDeadline;
  const int64_t now_us = step.now.mono_us;
  op->timeout_us = now_us + StageUs(*op);
  // A stage that begins late leaves time to ask others, or to ask again.
  if (op->timeout_us >= op->final_us) op->timeout_us = now_us + (op->final_us - now_us) / 2;
  op->again_us = op->timeout_us;
  op->asked_before = 0;
  op->widened = false;
  Schedule(*op);
}

void OperationTable::AddTransferTime(Operation* op, int64_t more_us) {
  op->transfer_us += more_us;
  op->final_us += 2 * more_us;
  Postpone({&op->timeout_us, &op->again_us}, more_us);
  Schedule(*op);
}

void OperationTable::Prolong(const NodeStep& step, Operation* op) {
  const int64_t now_us = step.now.mono_us;
  op->timeout_us = std::max(op->timeout_us, now_us + StageUs(*op));
  op->final_us = std::max(op->final_us, now_us + 2 * StageUs(*op));
  Schedule(*op);
}

void OperationTable::AwaitSlices(const NodeStep& step, Operation* op, int64_t us) {
  SetStage(op, Stage::kSliced);
  op->timeout_us = kNoDeadline;
  op->hedge_us = step.now.mono_us + us;
  Schedule(*op);
}

bool OperationTable::MayAwaitSecondVersion(Operation* op, const Now& now) const {
  if (op->unsettled_us == 0) op->unsettled_us = now.mono_us;
  // A round would store what it has made of the siblings, so it rather misses its deadline.
  return now.mono_us < op->unsettled_us + context_->timeouts.ReplicaUs() / 2 &&
         (op->is_round() || now.mono_us < op->final_us - context_->timeouts.HedgeUs());
}

bool OperationTable::AwaitsReplicas(Operation* op, const Now& now) {
  const int64_t until_us =
      std::min(context_->liveness.back_us() + context_->timeouts.ReplicaUs() / 2,
               op->final_us - context_->timeouts.HedgeUs());
  if (now.mono_us >= until_us || !context_->WantsMajority(op->slot(), context_->ring->w()))
    return false;
  CODE_PROBE(context_, "quorum/fallback-awaits-replicas");
  op->hedge_us = until_us;
  Schedule(*op);
  return true;
}

void OperationTable::Pause(const NodeStep& step, Operation* op, int64_t us) {
  SetStage(op, Stage::kPaused);
  op->asked.clear();
  op->timeout_us = kNoDeadline;
  op->hedge_us = step.now.mono_us + us;
  Schedule(*op);
}

bool OperationTable::Ready(const NodeStep& step, Operation* op, const Needs& needs) {
  const bool is_for_value = needs.value_bytes != 0;
  if ((is_for_value && op->warm) || context_->waits.Ready(step, op->id, needs)) return true;
  SetStage(op, is_for_value ? Stage::kWarming : Stage::kFetching);
  op->hedge_us = op->timeout_us = kNoDeadline;
  Schedule(*op);
  return false;
}

bool OperationTable::Widen(const NodeStep& step, Operation* op, int64_t late_us) {
  if (!timetable_->Widen(step.now.mono_us, late_us,
                         {op->final_us, &op->timeout_us, &op->widened, {&op->hedge_us}}))
    return false;
  Schedule(*op);
  return true;
}

void OperationTable::Forgive(int64_t us) {
  ForEach([&](Operation* op) {
    op->forgiven_us += us;
    Postpone({&op->hedge_us, &op->timeout_us, &op->final_us, &op->again_us}, us);
    Schedule(*op);
  });
}

}  // namespace cartwheel
