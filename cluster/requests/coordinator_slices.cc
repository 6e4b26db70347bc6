#include "cluster/requests/coordinator_slices.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "commands/sliced_call.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// The home refuses a program after this many of its runs have conflicted with other writes.
constexpr int kMostConflicts = 8;
// A program first lets writes pass for this long. Otherwise a chain of programs would starve them.
constexpr int64_t kOpenUs = 4 * Slicer::kRetryUs;
constexpr size_t kMostLateKeys = 256 << 10;
constexpr size_t kMostGuessedBytes = 1 << 20;

using Inputs = std::vector<Round::Sliced::Input>;

// Gives a run this node's copy of each key that it names late. The round confirms these keys after
// the run. If one of them was out of date, the program runs again.
void GuessLateKeys(NodeContext* context, uint16_t slot, uint64_t time, const Now& now,
                   const std::shared_ptr<Inputs>& inputs, Workspace* workspace) {
  const size_t most = inputs->size() + kMostLateKeys;
  workspace->set_loader([=](const KeyName& name) {
    if (inputs->size() >= most || !NodeContext::MayName(name.db, name.bytes)) return false;
    const KeyRef key = context->Locate(name.db, name.bytes);
    StoredVersion version;
    if (key.position.slot != slot || !context->replica.Load(key, &version, {}, kMostGuessedBytes))
      return false;
    // The time of the run's writes must be later than what they replace.
    if (version.record_bytes > kMostGuessedBytes || time <= version.object.LatestTime())
      return false;
    const View view = context->ViewOf(name.db, now);
    UniteCounters(&version.object, view);
    workspace->Add(name, view, std::move(version.object));
    inputs->push_back({version.hash, version.mark, view.flushed_before});
    return true;
  });
}

}  // namespace

bool Coordinator::Slices::TakeResults(const std::vector<StoredVersion>& versions) {
  Round& round = *op_->round;
  Round::Sliced& sliced = round.sliced;
  if (sliced.call && RefuseIfKilled()) return false;
  Inputs inputs;
  for (const Workspace::Entry& entry : round.workspace.entries()) {
    const StoredVersion& version = versions[entry.number];
    inputs.push_back({version.hash, version.mark, entry.view.flushed_before});
  }
  // A run that has missed a key had fewer inputs.
  if (sliced.call && inputs.size() == sliced.inputs->size()) {
    ProgramOutcome* const outcome = sliced.call->outcome();
    // A program that has only read counts at the moment when its keys were copied.
    const bool only_read = !outcome->changed && !outcome->waiting;
    if ((only_read && sliced.confirmed == inputs.size()) || inputs == *sliced.inputs) {
      if (!only_read) std::swap(round.workspace, *sliced.call->workspace());
      round.entries.front().outcome = std::move(*outcome);
      sliced = {};
      return true;
    }
    if (++sliced.conflicts == kMostConflicts) {
      Refuse(ProgramStatus::kBusy, "other clients keep changing the keys: nothing is written");
      return false;
    }
  }
  BeginRun(std::move(inputs));
  return false;
}

void Coordinator::Slices::BeginRun(std::vector<Round::Sliced::Input> inputs) {
  Round& round = *op_->round;
  Round::Sliced& sliced = round.sliced;
  const uint16_t slot = op_->position.slot;
  const Now now = turn_.now;
  if (!sliced.call) {
    sliced.since_us = now.mono_us;
    sliced.home = context_->homes.Of(slot);
  }
  round.time = 0;
  const uint64_t time = coordinator_->TimeOf(turn_, &round);
  sliced.confirmed = inputs.size();
  sliced.inputs = std::make_shared<Inputs>(std::move(inputs));
  round.workspace.set_minter(
      [context = context_, all = sliced.inputs, time, now](const Workspace::Entry& key) {
        return Events{
            .next = context->replica.FirstDot(key.object, (*all)[key.number].mark, now.wall_ms),
            .time = time,
            .operation = context->NewOperation()};
      });
  round.workspace.Seed(context_->random.Next());
  sliced.call = std::make_shared<SlicedCall>(round.entries.front().call, context_->options.programs,
                                             now.wall_ms, std::exchange(round.workspace, {}));
  // A cache must first learn what the others have evicted, and a fallback has no copies.
  if (!op_->cache && op_->hint_for == 0)
    GuessLateKeys(context_, slot, time, now, sliced.inputs, sliced.call->workspace());
  const int64_t holds_from_us = sliced.since_us + (sliced.conflicts == 0 ? kOpenUs : 0);
  context_->slicer.Add({sliced.call, sliced.since_us, slot, holds_from_us});
  LookAgainIn(Slicer::kPauseUs);
}

void Coordinator::Slices::LookAgainIn(int64_t us) {
  op_->stage = Stage::kSliced;
  op_->timeout_us = kNever;
  op_->hedge_us = turn_.now.mono_us + us;
  coordinator_->Schedule(*op_);
}

void Coordinator::Slices::HoldWrite() {
  coordinator_->Renumber(op_);
  Prolong();
  LookAgainIn(Slicer::kRetryUs);
}

void Coordinator::Slices::Prolong() {
  const int64_t now_us = turn_.now.mono_us;
  const int64_t step_us = coordinator_->StepUs(*op_);
  op_->timeout_us = std::max(op_->timeout_us, now_us + step_us);
  op_->final_us = std::max(op_->final_us, now_us + 2 * step_us);
  coordinator_->Schedule(*op_);
}

void Coordinator::Slices::OnDue() {
  if (op_->what != What::kRound) return coordinator_->TryFirstMinter(turn_, op_);
  if (RefuseIfKilled()) return;
  // The coordinator sends the program again, if it still waits.
  if (IsOverdue() || MustMove()) return Refuse(ProgramStatus::kLate);
  const uint16_t slot = op_->position.slot;
  const ScriptKind busy = context_->slicer.HoldOf(slot, turn_.now.mono_us).busy;
  if (busy != ScriptKind::kNone) RefuseLaterRounds(busy);
  SlicedCall& call = *op_->round->sliced.call;
  // The rounds behind also wait while the writes travel.
  const size_t written = call.done() ? call.workspace()->WrittenBytes() : 0;
  for (Operation* const other : coordinator_->lines_.at(slot).rounds) {
    if (!HasNotRun(*other)) continue;
    Slices(coordinator_, turn_, other).KeepAlive(std::max(written, op_->round->largest));
  }
  call.done() ? ConfirmAgain() : LookAgainIn(Slicer::kPauseUs);
}

bool Coordinator::Slices::RefuseIfKilled() {
  const std::string_view reason = op_->round->sliced.call->kill_reason();
  if (!reason.empty()) Refuse(ProgramStatus::kFailed, reason);
  return !reason.empty();
}

// A script may never end, so no hand-over waits for it. It also ends when its coordinator is gone.
bool Coordinator::Slices::MustMove() const {
  const Round& round = *op_->round;
  if (round.sliced.call->script().kind == ScriptKind::kNone) return false;
  if (coordinator_->holds_ || round.number <= coordinator_->handed_over_) return true;
  if (!context_->liveness.IsAlive(round.entries.front().from)) return true;
  const NodeId home = context_->homes.Of(op_->position.slot);
  return home != context_->self() && (home != round.sliced.home || context_->ring->in_motion());
}

// Four times in a replica-timeout, tells the round's coordinators that their programs still count.
void Coordinator::Slices::KeepAlive(size_t bytes) {
  const bool is_due = turn_.now.mono_us - op_->started_us >= context_->ReplicaTimeoutUs() / 4;
  if (IsOverdue() || (!is_due && NodeContext::TransferUs(bytes) <= op_->transfer_us)) return;
  op_->started_us = turn_.now.mono_us;
  op_->forgiven_us = 0;  // the round has yet to confirm its keys
  coordinator_->AllowTransfer(op_, bytes);
  Prolong();
  coordinator_->SayUnderWay(turn_, *op_->round, bytes);
}

void Coordinator::Slices::RefuseLaterRounds(ScriptKind busy) {
  std::vector<uint64_t> later;
  for (const Operation* const other : coordinator_->lines_.at(op_->position.slot).rounds) {
    if (other->stage == Stage::kCollecting && other->round->slots.size() == 1) {
      later.push_back(other->id);
    }
  }
  for (const uint64_t id : later) {
    Operation* const other = coordinator_->Find(id);
    if (other == nullptr) continue;
    Slices(coordinator_, turn_, other).Refuse(ProgramStatus::kBusy, BusyText(busy));
  }
}

void Coordinator::Slices::ConfirmAgain() {
  Round& round = *op_->round;
  Workspace* const workspace = round.sliced.call->workspace();
  for (const Workspace::Entry& entry : workspace->entries()) {
    if (entry.number >= round.sliced.confirmed) round.late.push_back(entry.key);
  }
  if (workspace->misses() && round.late.size() >= kMostLateKeys)
    return Refuse(ProgramStatus::kFailed, "the program names too many keys: nothing is written");
  for (Key& key : workspace->TakeMissing()) {
    if (context_->SlotOf(key) != op_->position.slot) {
      return Refuse(ProgramStatus::kScattered);
    }
    round.late.push_back(std::move(key));
  }
  op_->warm = false;  // a checkpoint may have moved its values to the disk
  coordinator_->Renumber(op_);
  coordinator_->BeginReading(turn_, op_);
}

void Coordinator::Slices::Refuse(ProgramStatus status, std::string_view text) {
  ProgramResponse refusal{.status = status, .outcome = {}};
  refusal.outcome.reply = text;
  coordinator_->RefuseRound(turn_, op_, refusal);
}

}  // namespace cartwheel
