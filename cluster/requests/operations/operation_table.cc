#include "cluster/requests/operations/operation_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"

namespace cartwheel {
namespace {

// If a tick is later than this, this node is slow, not its peers.
constexpr int64_t kLateUs = 20'000;

}  // namespace

Operation* OperationTable::Allocate(const NodeStep& step, OperationType type, Key&& key) {
  Operation* op = AllocateAt(step, type, context_->Locate(key.db, key.bytes).position);
  op->key = std::move(key);
  return op;
}

Operation* OperationTable::AllocateAt(const NodeStep& step, OperationType type,
                                      const Position& position) {
  if (free_.empty()) {
    CHECK(operations_.size() < (size_t{1} << kIndexBits));
    free_.push_back(static_cast<uint32_t>(operations_.size()));
    operations_.push_back(std::make_unique<Operation>());
    due_us_.push_back(kNoDeadline);
    // The generation starts at random. So an answer to an earlier run of this node matches no
    // request.
    const uint64_t generation = context_->random.Below(uint64_t{1} << 32);
    operations_.back()->id = generation << kIndexBits | (operations_.size() - 1);
  }
  const uint32_t index = free_.back();
  free_.pop_back();
  Operation* op = operations_[index].get();
  // A thousand operations do not fit into the processor's cache.
  if (!free_.empty())
    PrefetchRange(operations_[free_.back()].get(), &operations_[free_.back()]->read);
  op->id += uint64_t{1} << kIndexBits;
  op->type = type;
  op->serial = ++last_serial_;
  op->started_us = step.now.mono_us;
  op->position = position;
  if (context_->SharesCache() && type != OperationType::kProgram)
    op->cache = std::make_unique<CacheOp>(context_);
  op->final_us = step.now.mono_us + 2 * StageUs(*op);
  Schedule(*op);
  context_->counters.operations_in_flight = ++in_flight_;
  return op;
}

void OperationTable::Free(Operation* op) {
  if (op->cache) {
    op->cache->EndWriting([op](NodeId node) { return op->write.HasStored(node); });
    op->cache.reset();
  }
  if (op->alias != 0) aliases_.erase(std::exchange(op->alias, 0));
  op->stage = Stage::kFree;
  op->Clear();
  due_us_[IndexOf(op->id)] = kNoDeadline;
  free_.push_back(static_cast<uint32_t>(IndexOf(op->id)));
  context_->counters.operations_in_flight = --in_flight_;
}

void OperationTable::LookAhead(uint64_t id) const {
  if (IndexOf(id) >= operations_.size()) return;
  const Operation& op = *operations_[IndexOf(id)];
  PrefetchRange(&op, &op.read);
}

void OperationTable::SortOldestFirst(std::vector<uint64_t>* ids) const {
  std::ranges::sort(*ids, {}, [this](uint64_t id) { return operations_[IndexOf(id)]->serial; });
}

void OperationTable::EnterStage(const NodeStep& step, Operation* op, Stage stage) {
  op->stage = stage;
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
  for (int64_t* deadline_us : {&op->timeout_us, &op->again_us}) {
    if (*deadline_us != kNoDeadline) *deadline_us += more_us;
  }
  Schedule(*op);
}

void OperationTable::Prolong(const NodeStep& step, Operation* op) {
  const int64_t now_us = step.now.mono_us;
  op->timeout_us = std::max(op->timeout_us, now_us + StageUs(*op));
  op->final_us = std::max(op->final_us, now_us + 2 * StageUs(*op));
  Schedule(*op);
}

void OperationTable::AwaitSlices(const NodeStep& step, Operation* op, int64_t us) {
  op->stage = Stage::kSliced;
  op->timeout_us = kNoDeadline;
  op->hedge_us = step.now.mono_us + us;
  Schedule(*op);
}

bool OperationTable::Ready(const NodeStep& step, Operation* op, const Needs& needs) {
  const bool is_for_value = needs.value_bytes != 0;
  if ((is_for_value && op->warm) || context_->waits.Ready(step, op->id, needs)) return true;
  op->stage = is_for_value ? Stage::kWarming : Stage::kFetching;
  op->hedge_us = op->timeout_us = kNoDeadline;
  Schedule(*op);
  return false;
}

// Widens a timeout once in each stage, and a hedge as often as needed. Never moves final_us.
bool OperationTable::Widen(const NodeStep& step, Operation* op, int64_t late_us) {
  const int64_t now_us = step.now.mono_us;
  if (late_us < kLateUs || op->final_us <= now_us) return false;
  const int64_t until_us = now_us + std::min(late_us, context_->timeouts.ReplicaUs());
  if (op->timeout_us <= now_us) {
    if (std::exchange(op->widened, true)) return false;
    op->timeout_us = until_us;
    ++context_->counters.timeouts_widened;
  }
  if (op->hedge_us <= now_us) op->hedge_us = until_us;
  Schedule(*op);
  return true;
}

void OperationTable::Forgive(int64_t us) {
  next_due_us_ = kNoDeadline;
  for (const auto& op : operations_) {
    if (op->stage == Stage::kFree) continue;
    op->forgiven_us += us;
    for (int64_t* deadline_us : {&op->hedge_us, &op->timeout_us, &op->final_us, &op->again_us}) {
      if (*deadline_us != kNoDeadline) *deadline_us += us;
    }
    Schedule(*op);
  }
}

}  // namespace cartwheel
