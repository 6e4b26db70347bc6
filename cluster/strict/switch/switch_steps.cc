#include "cluster/strict/switch/switch_steps.h"

#include <algorithm>

#include "storage/shown.h"

namespace cartwheel::strict {

SwitchResponse SwitchSteps::Report(const NodeStep& step, const SwitchRequest& request,
                                   const OfStrict* strict) {
  SwitchResponse response{
      .db = request.db, .request = request.request, .evicts = context_->replica.is_cache()};
  if (request.epoch > context_->epoch()) return response;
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
  if (context_->replica.hints().AnyIn(task.slot) || uses_.flushes->NextDeadline() != INT64_MAX)
    return false;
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
