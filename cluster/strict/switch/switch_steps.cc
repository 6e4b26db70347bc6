#include "cluster/strict/switch/switch_steps.h"

#include <algorithm>

#include "storage/collection/liveness.h"
#include "storage/shown.h"

namespace cartwheel::strict {

SwitchResponse SwitchSteps::Report(const NodeStep& step, const SwitchRequest& request,
                                   const OfStrict* strict) {
  SwitchResponse response{
      .db = request.db, .request = request.request, .evicts = context_->replica.is_cache()};
  if (request.epoch > context_->epoch()) return response;
  if (request.step == SwitchStep::kSeal && request.epoch < context_->epoch()) return response;
  const Task fresh{request.db, context_->SlotOf({request.db, {}}), step.now.mono_us};
  Task& task = tasks_.try_emplace(request.request, fresh).first->second;
  task.asked_us = step.now.mono_us;
  response.is_done = IsDone(step, request.step, strict, &task);
  response.figure = task.figure;
  if (request.step == SwitchStep::kCompare && response.is_done)
    compared_ = {request.db, request.epoch};
  return response;
}

bool SwitchSteps::IsDone(const NodeStep& step, SwitchStep asked, const OfStrict* strict,
                         Task* task) {
  const bool holds = context_->Holds(task->slot, context_->self());
  switch (asked) {
    case SwitchStep::kPrepare:
      if (strict != nullptr) return IsReadyForOff(step, *strict, task);
      if (holds && !task->is_repaired && HasRepaired(step, task))
        task->to_count = Position{task->slot, 0, 0};
      return (!holds || (task->is_repaired && !task->to_count)) && HasHandedOver(*task);
    case SwitchStep::kEndWork:
      return strict != nullptr ? strict->is_idle : !uses_.coordinator->HasWorkIn(step, task->db);
    case SwitchStep::kHandOver: return strict != nullptr ? strict->is_clean : HasHandedOver(*task);
    case SwitchStep::kCompare: break;
    case SwitchStep::kRepair: return !holds || (HasRepaired(step, task) && HasSynced(0, task));
    case SwitchStep::kLearn: return strict == nullptr || strict->is_whole;
    case SwitchStep::kTellMode:
      task->figure = context_->options.mode == RedisMode::kStandalone ? 1 : 0;
      return true;
    case SwitchStep::kFindKey: return HasSearched(step, task);
    case SwitchStep::kDrain: return HasDrained(step, task->db);
    case SwitchStep::kSendOn:
      return context_->other_sites == nullptr || context_->other_sites->HasSent(task->since_us);
    case SwitchStep::kSeal: return HasSealed(step, task);
  }
  if (!holds) return true;
  if (strict == nullptr) return HasSynced(context_->SumOfSlot(task->slot), task);
  const Serial& serial = strict->copy->serial();
  const Progress& progress = strict->copy->ledger().progress;
  if (serial.empty() || progress.chore == Chore::kWipe ||
      progress.flushed < context_->state->FlushedBefore(task->db))
    return false;
  // The receipts end with the strict mode, and some have the only copy of a popped element.
  const auto has_pops = [](const Receipt& receipt) { return !receipt.put_backs.empty(); };
  if (std::ranges::any_of(strict->copy->ledger().receipts, has_pops)) return false;
  return HasSynced(Hash64({reinterpret_cast<const char*>(&serial), sizeof(serial)}), task);
}

// Under Dynamo's rules, a key that all copies have lost reads as if it had never existed.
bool SwitchSteps::IsReadyForOff(const NodeStep& step, const OfStrict& strict, Task* task) const {
  task->figure = strict.copy->holes().size();
  const bool may_be_mended = step.now.mono_us < task->since_us + 2 * context_->timeouts.ReplicaUs();
  if (task->figure > 0 && may_be_mended) return false;
  // A write from before ON would bring back a key that was deleted since.
  if (context_->other_sites != nullptr && !context_->other_sites->HasSent(task->since_us))
    return false;
  return strict.is_clean && strict.copy->ledger().progress.chore != Chore::kWipe;
}

bool SwitchSteps::HasHandedOver(const Task& task) const {
  if (context_->replica.hints().AnyIn(task.slot) || uses_.flushes->IsSweeping()) return false;
  return context_->Holds(task.slot, context_->self()) || context_->SumOfSlot(task.slot) == 0;
}

bool SwitchSteps::HasRepaired(const NodeStep& step, Task* task) {
  AntiEntropy* const anti_entropy = uses_.anti_entropy;
  task->is_repaired = std::ranges::all_of(context_->HoldersOf(task->slot), [&](NodeId node) {
    return node == context_->self() || anti_entropy->HasAllOf(node, task->since_us);
  });
  if (!task->is_repaired && (!task->repair || anti_entropy->HasRepaired(*task->repair))) {
    task->repair = anti_entropy->StartRepair(step, kNobody);
  }
  return task->is_repaired;
}

bool SwitchSteps::HasSynced(uint64_t figure, Task* task) {
  DiskState& disk = context_->replica.disk();
  if (!task->to_sync) {
    task->figure = figure;
    disk.SyncSoon(task->to_sync.emplace(disk.sequences().applied));
  }
  return disk.sequences().synced >= *task->to_sync;
}

bool SwitchSteps::HasDrained(const NodeStep& step, uint32_t db) const {
  uses_.coordinator->reads().batches().EndAll(step);
  return !uses_.coordinator->HasWorkIn(step, db) && !uses_.coordinator->HasRoundsIn(db);
}

// A late request may have begun a round since kDrain. After the seal, none can.
bool SwitchSteps::HasSealed(const NodeStep& step, Task* task) {
  if (context_->state->layouts.closed != task->db) return false;
  context_->sealed = task->db;
  if (!HasDrained(step, task->db)) return false;
  task->figure = context_->clock.Tick(step.now.wall_ms);
  return true;
}

bool SwitchSteps::HasSearched(const NodeStep& step, Task* task) {
  Replica& replica = context_->replica;
  const uint32_t db = task->db;
  // The counts of values are exact only when a flush is swept.
  if (replica.since_flush()->FlushOf(db)) return false;
  const View view = context_->ViewOf(db, step.now);
  const auto look = [&](const Position& position, ScannedRecord& met) {
    if (IsNote(position) || !met.HoldsValueOf(db)) return true;
    if (met.Outline() == nullptr || IsAlive(*met.Outline(), view)) task->figure = 1;
    return task->figure == 0;
  };
  WalkBudget budget{.timer = SliceTimer(context_->options.stopwatch)};
  while (task->to_search && task->figure == 0) {
    if (budget.IsSpent()) return false;
    Position from = *task->to_search;
    if (!IsHint(from) && replica.CountKeys(db, from.slot, kSlotCount - 1).keys == 0)
      from = {kSlotCount, 0, 0};
    while (!IsHint(from) && replica.ValueCount(db, from.slot) == 0)
      from = {static_cast<uint16_t>(from.slot + 1), 0, 0};
    const uint16_t last = IsHint(from) ? kEngineSlots - 1 : from.slot;
    const auto stop = replica.Walk(from, {last, UINT64_MAX, UINT64_MAX}, &budget, look);
    if (!stop) task->figure = 1;  // an unreadable record may be a key
    task->to_search = stop.value_or(std::nullopt);
    if (!task->to_search && !IsHint(from))
      task->to_search = Position{static_cast<uint16_t>(last + 1), 0, 0};
  }
  return true;
}

void SwitchSteps::CountSiblings(const NodeStep& step, Task* task) {
  constexpr size_t kMostRecords = 4096;
  const View view = context_->ViewOf(task->db, step.now);
  WalkBudget budget{kMostRecords * WalkBudget::kPassedBytes,
                    SliceTimer(context_->options.stopwatch)};
  const auto count = [&](const Position&, ScannedRecord& met) {
    const Object* const outline = met.HoldsValueOf(task->db) ? met.Outline() : nullptr;
    if (outline == nullptr || outline->siblings.size() < 2) return true;
    Object object = *outline;
    UniteSiblings(&object, view);
    const auto is_shown = [&](const Sibling& sibling) { return IsShown(object, sibling, view); };
    task->figure += std::ranges::count_if(object.siblings, is_shown) > 1 ? 1 : 0;
    return true;
  };
  task->to_count =
      context_->replica.Walk(*task->to_count, {task->slot, UINT64_MAX, UINT64_MAX}, &budget, count)
          .value_or(std::nullopt);
  common_->tick_us = std::min(common_->tick_us, step.now.mono_us + ReadTicket::kPollUs);
}

void SwitchSteps::Tick(const NodeStep& step) {
  const int64_t ended_us = step.now.mono_us - context_->options.node_timeout_ms * 1000;
  std::erase_if(tasks_, [ended_us](const auto& one) { return one.second.asked_us < ended_us; });
  for (auto& [request, task] : tasks_) {
    if (task.to_count) CountSiblings(step, &task);
  }
}

}  // namespace cartwheel::strict
