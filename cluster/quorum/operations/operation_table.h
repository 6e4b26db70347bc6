// OperationTable owns the operations in flight, changes their stages, and keeps their deadlines. It
// does not know what an operation means, and sends no message.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "cluster/quorum/operations/in_flight.h"
#include "cluster/quorum/operations/operation.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class OperationTable : public InFlight<Operation> {
 public:
  using InFlight::InFlight;

  // Find knows a new operation only once the caller has set its stage.
  Operation* Allocate(const NodeStep& step, OperationType type, Key&& key);
  Operation* AllocateAt(const NodeStep& step, OperationType type, const Position& position);
  void Free(Operation* op);
  // Frees a write or a round that is answered, and awaits no further copy.
  void FreeIfDone(Operation* op) {
    const auto is_awaited = [op](const Asked& asked) { return op->AwaitsCopyOf(asked.node); };
    if (op->answered && std::none_of(op->asked.begin(), op->asked.end(), is_awaited)) Free(op);
  }

  // A read or a write of a batch has asked its peer under another request id than its own.
  void SetAlias(Operation* op, uint64_t alias) {
    op->alias = alias;
    aliases_[alias] = op->id;
  }
  void DropAlias(Operation* op) {
    if (op->alias != 0) aliases_.erase(std::exchange(op->alias, 0));
  }
  Operation* FindByIdOrAlias(uint64_t id) {
    Operation* const op = Find(id);
    return op != nullptr ? op : FindByAlias(id);
  }
  Operation* FindByAlias(uint64_t alias) {
    const auto found = aliases_.find(alias);
    return found == aliases_.end() ? nullptr : Find(found->second);
  }
  // Whether the operation has met a later placement. It then waits until this node knows that
  // placement, because its quorum must follow it.
  bool IsHeld(const Operation& op) const { return op.placement > context_->placement(); }

  // The reads and writes of batches are in flight, too.
  void CountBatched(ptrdiff_t more) { timetable_->Count(more); }

  // Whether the operation is so old that its client has heard of a timeout.
  bool IsOverdue(const Operation& op, const Now& now) const {
    return now.mono_us - op.started_us > 2 * StageUs(op);
  }
  // Whether a round or a read that has found this object waits for a SET's second version.
  bool AwaitsSecondVersion(Operation* op, const Object& object, const Now& now) const {
    return context_->AwaitsSecondVersion(object, now) && MayAwaitSecondVersion(op, now);
  }
  // A node that was cut off takes good replicas for down. So for a moment, an operation whose
  // quorum has a fallback asks them, too. Returns whether it waits, until `hedge_us`.
  bool AwaitsReplicas(Operation* op, const Now& now);
  // The round confirms its keys again after that time.
  void Pause(const NodeStep& step, Operation* op, int64_t us);
  // Every change of stage goes through here.
  static void SetStage(Operation* op, Stage stage) {
    CHECK(MayChange(op->type, op->stage, stage));
    op->stage = stage;
  }
  // Begins a stage that has asked no node yet.
  void EnterStage(const NodeStep& step, Operation* op, Stage stage);
  // Call this after the operation's deadlines have changed.
  void Schedule(const Operation& op) {
    timetable_->SetDue(op.id, std::min({op.hedge_us, op.timeout_us, op.final_us}));
  }
  // Extends the deadlines for a large value.
  void AllowTransfer(Operation* op, size_t bytes) {
    const int64_t more_us = TransferUs(bytes) - op->transfer_us;
    if (more_us > 0) AddTransferTime(op, more_us);
  }
  // The operation's round or minter is at work: the deadlines count from now.
  void Prolong(const NodeStep& step, Operation* op);
  // The operation waits for a long program in Stage::kSliced. It is due again after `us`.
  void AwaitSlices(const NodeStep& step, Operation* op, int64_t us);
  // Waits::Ready. If it returns false, the operation waits in Stage::kWarming for a large value, or
  // else in Stage::kFetching. It waits only once for large values.
  [[nodiscard]] bool Ready(const NodeStep& step, Operation* op, const Needs& needs);

  // This node was paused for `us`. Every operation keeps the time that it had left.
  void Forgive(int64_t us);
  // Timetable::Widen. It moves a timeout once in each stage.
  bool Widen(const NodeStep& step, Operation* op, int64_t late_us);

 private:
  bool MayAwaitSecondVersion(Operation* op, const Now& now) const;
  void AddTransferTime(Operation* op, int64_t more_us);

  absl::flat_hash_map<uint64_t, uint64_t> aliases_;  // the id of each alias
};

}  // namespace cartwheel
