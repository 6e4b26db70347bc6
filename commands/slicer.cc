#include "commands/slicer.h"

#include <algorithm>

#include "commands/scripting/script_engine.h"
#include "commands/sliced_call.h"

namespace cartwheel {
namespace {

bool HasOwner(const Slicer::Job& job) { return job.call.use_count() > 1; }
bool IsWanted(const Slicer::Job& job) { return HasOwner(job) && job.call->kill_reason().empty(); }
bool IsWantedScript(const Slicer::Job& job) {
  return IsWanted(job) && job.call->script().kind != ScriptKind::kNone;
}

}  // namespace

Slicer::Slicer(const ProgramSettings* settings) : settings_(settings) {}
Slicer::~Slicer() = default;

void Slicer::Tick(int64_t now_us) {
  std::erase_if(jobs_, [](const Job& job) {
    return !HasOwner(job) && (job.call->done() || !job.call->has_begun());
  });
  std::vector<SlicedCall*> scripts;
  std::vector<SlicedCall*> commands;
  std::vector<uint64_t> transactions;
  for (const Job& job : jobs_) {
    if (!HasOwner(job)) job.call->Kill("nobody waits for the call");
    if (ends_ && IsBusy(job, now_us)) job.call->Kill("Script killed because its node stops");
    if (job.call->done() || std::ranges::contains(transactions, job.transaction)) continue;
    if (job.transaction != 0) transactions.push_back(job.transaction);
    auto& running = job.call->script().kind == ScriptKind::kNone ? commands : scripts;
    if (running.size() < kMostAtOnce) running.push_back(job.call.get());
  }
  next_us_ = now_us + kPauseUs;
  if (scripts.empty() && commands.empty()) return;
  // Scripts may never end, so commands get every second slice.
  const auto& due = scripts.empty() || (!commands.empty() && turn_ % 2 == 0) ? commands : scripts;
  const size_t turn = scripts.empty() || commands.empty() ? turn_ : turn_ / 2;
  ++turn_;
  // A call that only waits for another one passes its slice on.
  for (size_t i = 0; i < due.size(); ++i) {
    SlicedCall* const call = due[(turn + i) % due.size()];
    call->RunSlice(&spare_engine_);
    if (!call->workspace()->meter()->yields()) break;
  }
}

int64_t Slicer::NextDeadline() const {
  const bool has_work = std::any_of(jobs_.begin(), jobs_.end(), [](const Job& job) {
    return !job.call->done() || !HasOwner(job);
  });
  return has_work ? next_us_ : INT64_MAX;
}

// As in Redis, a threshold of 0 is never reached.
bool Slicer::IsBusy(const Job& job, int64_t now_us) const {
  const int64_t threshold_ms = settings_->busy_reply_threshold_ms;
  return IsWantedScript(job) && threshold_ms > 0 && (now_us - job.since_us) / 1000 >= threshold_ms;
}

Slicer::Hold Slicer::HoldOf(uint16_t slot, int64_t now_us) const {
  for (const Job& job : jobs_) {
    if (job.slot != slot || !IsWanted(job)) continue;
    if (IsBusy(job, now_us)) return {.waits = true, .busy = job.call->script().kind};
    return {.waits = now_us >= job.holds_from_us};
  }
  return {};
}

RunningScript Slicer::OldestScript(int64_t now_us) const {
  RunningScript oldest;
  for (const Job& job : jobs_) {
    if (!IsWantedScript(job) || now_us - job.since_us < oldest.duration_us) continue;
    oldest = job.call->script();
    oldest.is_busy = IsBusy(job, now_us);
    oldest.duration_us = now_us - job.since_us;
  }
  return oldest;
}

bool Slicer::KillBusy(ScriptKind kind, int64_t now_us) {
  bool killed = false;
  for (const Job& job : jobs_) {
    if (!IsBusy(job, now_us) || job.call->script().kind != kind) continue;
    job.call->Kill("Script killed by user with SCRIPT KILL...");
    killed = true;
  }
  return killed;
}

}  // namespace cartwheel
