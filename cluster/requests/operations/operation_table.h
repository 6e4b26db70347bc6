// OperationTable owns the operations in flight, gives them their ids, and keeps their deadlines. It
// does not know what an operation means, and sends no message. It reuses finished operations, so a
// request allocates nothing.
//
//   id := generation << 24 | index
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation.h"

namespace cartwheel {

class OperationTable {
 public:
  explicit OperationTable(NodeContext* context) : context_(context) {}

  // Find knows a new operation only once the caller has set its stage.
  Operation* Allocate(const NodeStep& step, OperationType type, Key&& key);
  Operation* AllocateAt(const NodeStep& step, OperationType type, const Position& position);
  void Free(Operation* op);
  // Frees a write or a round that is answered, and awaits no further copy.
  void FreeIfDone(Operation* op) {
    const auto is_awaited = [op](const Asked& asked) { return op->AwaitsCopyOf(asked.node); };
    if (op->answered && std::none_of(op->asked.begin(), op->asked.end(), is_awaited)) Free(op);
  }

  // Returns nullptr if the operation is gone, or has another id now.
  Operation* Find(uint64_t id) {
    const size_t index = IndexOf(id);
    if (index >= operations_.size()) return nullptr;
    Operation* op = operations_[index].get();
    return op->id == id && op->stage != Stage::kFree ? op : nullptr;
  }
  // A read of a batch has asked its peer under another request id than its own.
  void SetAlias(Operation* op, uint64_t alias) {
    op->alias = alias;
    aliases_[alias] = op->id;
  }
  Operation* FindByIdOrAlias(uint64_t id) {
    if (Operation* const op = Find(id)) return op;
    const auto found = aliases_.find(id);
    return found == aliases_.end() ? nullptr : Find(found->second);
  }
  // Gives the operation a new id, so that it ignores answers to its earlier requests.
  void Renumber(Operation* op) { op->id += uint64_t{1} << kIndexBits; }
  // Prefetches the operation, because an answer to this request comes next.
  void LookAhead(uint64_t id) const;
  void SortOldestFirst(std::vector<uint64_t>* ids) const;
  // Whether the operation has met a later placement. It then waits until this node knows that
  // placement, because its quorum must follow it.
  bool IsHeld(const Operation& op) const { return op.placement > context_->placement(); }

  size_t in_flight() const { return in_flight_; }
  // The reads of batches are in flight, too.
  void CountBatched(ptrdiff_t more) {
    in_flight_ += static_cast<size_t>(more);
    context_->counters.operations_in_flight = in_flight_;
  }
  // Visits the operations in flight. `visit` may free and allocate some. It may miss the new ones.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (size_t i = 0, count = operations_.size(); i < count; ++i) {
      if (operations_[i]->stage != Stage::kFree) visit(operations_[i].get());
    }
  }
  template <typename Is>
  bool HasAny(const Is& is) const {
    return std::any_of(operations_.begin(), operations_.end(),
                       [&](const auto& op) { return op->stage != Stage::kFree && is(*op); });
  }

  // How long the operation waits for the nodes of one stage.
  int64_t StageUs(const Operation& op) const {
    return context_->timeouts.ReplicaUs() + op.transfer_us;
  }
  // Whether the operation is so old that its client has heard of a timeout.
  bool IsOverdue(const Operation& op, const Now& now) const {
    return now.mono_us - op.started_us > 2 * StageUs(op);
  }
  // Begins a stage that has asked no node yet.
  void EnterStage(const NodeStep& step, Operation* op, Stage stage);
  // Call this after the operation's deadlines have changed.
  void Schedule(const Operation& op) {
    const int64_t due_us = std::min({op.hedge_us, op.timeout_us, op.final_us});
    due_us_[IndexOf(op.id)] = due_us;
    next_due_us_ = std::min(next_due_us_, due_us);
  }
  // Extends the deadlines for a large value.
  void AllowTransfer(Operation* op, size_t bytes) {
    const int64_t more_us = TransferUs(bytes) - op->transfer_us;
    if (more_us > 0) AddTransferTime(op, more_us);
  }
  // The operation's home or minter is at work: the deadlines count from now.
  void Prolong(const NodeStep& step, Operation* op);
  // The operation waits for a long program in Stage::kSliced. It is due again after `us`.
  void AwaitSlices(const NodeStep& step, Operation* op, int64_t us);
  // Waits::Ready. If it returns false, the operation waits in Stage::kWarming for a large value, or
  // else in Stage::kFetching. It waits only once for large values.
  [[nodiscard]] bool Ready(const NodeStep& step, Operation* op, const Needs& needs);

  // This node was paused for `us`. Every operation keeps the time that it had left.
  void Forgive(int64_t us);
  // In mono_us. No operation is due earlier.
  int64_t NextDeadline() const { return next_due_us_; }
  // Calls on_due(op) for each operation with a deadline that has passed. If the tick is late,
  // answers may lie unread in the sockets. The table then first widens the deadlines that are due.
  template <typename OnDue>
  void Tick(const NodeStep& step, OnDue on_due) {
    const int64_t now_us = step.now.mono_us;
    if (now_us < next_due_us_) return;
    const int64_t late_us = now_us - next_due_us_;
    next_due_us_ = kNoDeadline;
    for (size_t i = 0; i < due_us_.size(); ++i) {
      if (due_us_[i] <= now_us) {
        Operation* op = operations_[i].get();
        if (!Widen(step, op, late_us)) on_due(op);
      }
      next_due_us_ = std::min(next_due_us_, due_us_[i]);
    }
  }

 private:
  static constexpr int kIndexBits = 24;

  static size_t IndexOf(uint64_t id) { return id & ((uint64_t{1} << kIndexBits) - 1); }
  void AddTransferTime(Operation* op, int64_t more_us);
  bool Widen(const NodeStep& step, Operation* op, int64_t late_us);

  NodeContext* context_;
  std::vector<std::unique_ptr<Operation>> operations_;
  std::vector<uint32_t> free_;
  absl::flat_hash_map<uint64_t, uint64_t> aliases_;  // the id of each alias
  size_t in_flight_ = 0;
  uint64_t last_serial_ = 0;
  // Each operation's earliest deadline, by index. Deadlines change far more often than they pass,
  // so they are not sorted. Tick checks all of them when the earliest may have passed.
  std::vector<int64_t> due_us_;
  int64_t next_due_us_ = kNoDeadline;  // none is earlier
};

}  // namespace cartwheel
