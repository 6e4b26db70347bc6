#include "cluster/programs/rounds/slices.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "cluster/links/long_turns.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/ranges/script_keys.h"
#include "commands/sliced_call.h"

namespace cartwheel {
namespace {

// The home refuses a program after this many of its runs have conflicted with other writes.
constexpr int kMostConflicts = 8;
// A program first lets writes pass for this long. Otherwise a chain of programs would starve them.
constexpr int64_t kOpenUs = 4 * Slicer::kRetryUs;
constexpr size_t kMostLateKeys = 256 << 10;

// A cache must first learn what the others have evicted, and a fallback has no copies. There, only
// a script that has listed keys may guess, and that run only finds out which keys it needs.
bool TrustsGuesses(const Operation& op) { return !op.cache && op.hint_for == 0; }

// Gives a run this node's copy of each key that it names late. The round confirms these keys after
// the run. If one of them was out of date, the program runs again.
Workspace::Loader GuessLateKeys(NodeContext* context, const Operation& op, uint64_t time,
                                const Now& now) {
  const Round::Sliced& sliced = RoundOf(op).sliced;
  const std::shared_ptr<Copies> inputs = sliced.inputs;
  Workspace* const workspace = sliced.call->workspace();
  const size_t most = inputs->sources.size() + kMostLateKeys;
  return
      [=, slot = op.slot(), trusts = TrustsGuesses(op), keys = sliced.keys](const KeyName& name) {
        if (!trusts && !keys->has_asked()) return false;
        if (inputs->sources.size() >= most || !MayName(name.db, name.bytes) ||
            !context->IsInRoundsOf(slot, name))
          return false;
        const KeyRef key = context->Locate(name.db, name.bytes);
        Replica& replica = context->replica;
        if (workspace->meter()->pauses() && replica.IsCold(key.position, Reach::kAll) &&
            !AwaitRecord(replica.disk_reads(), key.position, context->options.programs.slice_work,
                         workspace->meter()))
          return false;
        StoredVersion version;
        // The run's writes must be later than the versions that they replace.
        if (!replica.LoadSmall(key, &version) || time <= version.object.LatestTime()) return false;
        inputs->Fill(key.position, std::move(version),
                     &workspace->Add(name, context->ViewOf(name.db, now)));
        return true;
      };
}

RoundVerdict RefuseIfKilled(const SlicedCall& call) {
  const std::string_view reason = call.kill_reason();
  return reason.empty() ? RoundVerdict::GoOn()
                        : RoundVerdict::Refuse(ProgramStatus::kFailed, reason);
}

}  // namespace

RoundVerdict Slices::TakeResults(const NodeStep& step, Operation* op, const Copies& loaded) {
  Round& round = RoundOf(*op);
  Round::Sliced& sliced = round.sliced;
  if (sliced.call) {
    if (RoundVerdict verdict = RefuseIfKilled(*sliced.call); !verdict.goes_on()) return verdict;
  }
  const std::vector<Copies::Source>& inputs = loaded.sources;
  // A run that has missed a key had fewer inputs.
  if (sliced.call && inputs.size() == sliced.inputs->sources.size()) {
    ProgramOutcome* const outcome = sliced.call->outcome();
    // A program that has only read takes effect at the moment when the round copied its keys.
    const bool only_read = !outcome->changed && !outcome->waiting;
    // Writes may have passed between the pages of a first run. A later run lets none pass.
    const bool is_torn = sliced.keys->has_asked() && sliced.conflicts == 0 &&
                         sliced.slot_sum != context_->SumOfSlot(op->slot());
    const bool has_guessed = sliced.confirmed != inputs.size();
    const bool may_count = !is_torn && (!has_guessed || TrustsGuesses(*op));
    // A part of a transaction takes effect together with the others.
    const bool has_taken_effect = only_read && !has_guessed && round.transaction() == 0;
    if (may_count && (has_taken_effect || inputs == sliced.inputs->sources)) {
      if (!only_read) std::swap(round.workspace, *sliced.call->workspace());
      round.entries.front().outcome = std::move(*outcome);
      sliced = {};
      return RoundVerdict::GoOn();
    }
    if (++sliced.conflicts == kMostConflicts) {
      return RoundVerdict::Refuse(ProgramStatus::kBusy,
                                  "other clients keep changing the keys: nothing is written");
    }
  }
  BeginRun(step, op, loaded);
  return RoundVerdict::Wait();
}

void Slices::BeginRun(const NodeStep& step, Operation* op, const Copies& loaded) {
  Round& round = RoundOf(*op);
  Round::Sliced& sliced = round.sliced;
  const uint16_t slot = op->slot();
  const Now now = step.now;
  if (!sliced.call) {
    sliced.since_us = now.mono_us;
    sliced.home = context_->homes.Of(slot);
  }
  round.time = 0;
  const uint64_t time = round.Time(&context_->replica, now);
  sliced.confirmed = round.ballot.is_confirmed ? loaded.sources.size() : 0;
  sliced.inputs = std::make_shared<Copies>(loaded);
  sliced.inputs->time_of = [time](const Workspace::Entry&) { return time; };
  const uint64_t fresh_seed = context_->random.Next();
  round.workspace.Seed(round.entries.front().seed != 0 ? round.entries.front().seed : fresh_seed);
  sliced.keys = std::make_shared<ScriptKeys>(context_, slot, op->r, now, false);
  sliced.slot_sum = context_->SumOfSlot(slot);
  round.workspace.set_key_source(sliced.keys);
  sliced.call = std::make_shared<SlicedCall>(round.entries.front().call, context_->options.programs,
                                             now.wall_ms, std::exchange(round.workspace, {}));
  Runner::Equip(context_, sliced.inputs, GuessLateKeys(context_, *op, time, now),
                sliced.call->workspace());
  const int64_t holds_from_us = sliced.since_us + (sliced.conflicts == 0 ? kOpenUs : 0);
  context_->slicer.Add({sliced.call, sliced.since_us, slot, holds_from_us, round.transaction()});
  operations_->AwaitSlices(step, op, Slicer::kPauseUs);
}

RoundVerdict Slices::CheckRun(const NodeStep& step, const Operation& op) const {
  if (RoundVerdict verdict = RefuseIfKilled(*RoundOf(op).sliced.call); !verdict.goes_on())
    return verdict;
  // The coordinator sends the program again, if it still waits.
  const bool ends = operations_->IsOverdue(op, step.now) || MustMove(op);
  return ends ? RoundVerdict::Refuse(ProgramStatus::kLate) : RoundVerdict::GoOn();
}

// A script may never end, so no hand-over waits for it. It also ends when its coordinator is gone.
bool Slices::MustMove(const Operation& op) const {
  const Round& round = RoundOf(op);
  if (round.sliced.call->script().kind == ScriptKind::kNone) return false;
  if (hand_over_->holds() || hand_over_->BeganBeforeSwitch(round)) return true;
  if (!context_->liveness.IsAlive(round.entries.front().from)) return true;
  // During such a pause of this node, the coordinator may have sent the script to another home.
  if (round.is_voted && op.forgiven_us >= context_->timeouts.ReplicaUs() * 3 / 4) return true;
  const NodeId home = context_->homes.Of(op.slot());
  return home != context_->self() && (home != round.sliced.home || context_->ring->in_motion());
}

RoundVerdict Slices::Continue(const NodeStep& step, Operation* op) {
  SlicedCall& call = *RoundOf(*op).sliced.call;
  // The rounds behind also wait while the keys are confirmed, and while the writes travel.
  const size_t named = TurnWork{call.workspace()->entries().size()}.Weight();
  const size_t written =
      std::max(named, call.done() ? TurnWork::OfResults(*call.workspace()).Weight() : 0);
  for (const NodeId node : context_->ring->Replicas(op->slot()))
    context_->long_turns.KeepLink(node, step.now, TransferUs(written));
  // A short program keeps its deadline while it waits for the disk, as it does for a record.
  const bool is_in_line = !call.has_begun() && RoundOf(*op).transaction() != 0;
  const bool is_short =
      RoundOf(*op).entries.front().is_cold && !call.has_worked_long() && !is_in_line;
  for (Operation* const other : lines_->RoundsOf(op->slot())) {
    if (other->HasNotRun() && !is_short)
      KeepAlive(step, other, std::max(written, RoundOf(*op).largest));
  }
  if (call.done()) return EndRun(op);
  operations_->AwaitSlices(step, op, Slicer::kPauseUs);
  return RoundVerdict::Wait();
}

// Tells the round's coordinators that their programs are still under way. It does so four times in
// a replica-timeout.
void Slices::KeepAlive(const NodeStep& step, Operation* op, size_t bytes) {
  const bool is_due = step.now.mono_us - op->started_us >= context_->timeouts.ReplicaUs() / 4;
  if (operations_->IsOverdue(*op, step.now)) return;
  if (!is_due && TransferUs(bytes) <= op->transfer_us) return;
  op->started_us = step.now.mono_us;
  op->forgiven_us = 0;  // the round has yet to confirm its keys
  operations_->AllowTransfer(op, bytes);
  operations_->Prolong(step, op);
  answers_->SayUnderWay(step, RoundOf(*op), bytes);
}

// The round confirms its keys again, with those that the run has named late.
RoundVerdict Slices::EndRun(Operation* op) {
  Round& round = RoundOf(*op);
  Workspace* const workspace = round.sliced.call->workspace();
  const ProgramOutcome& outcome = *round.sliced.call->outcome();
  round.Charge(&round.made_charge, outcome.reply.size() + workspace->WrittenBytes());
  if (round.IsOverdrawn()) return RoundVerdict::Refuse(ProgramStatus::kFailed, kTooLargeTogether);
  for (const Workspace::Entry& entry : workspace->entries()) {
    if (entry.number >= round.sliced.confirmed) round.late.push_back(entry.key);
  }
  if (workspace->misses() && round.late.size() >= kMostLateKeys)
    return RoundVerdict::Refuse(ProgramStatus::kFailed,
                                "the program names too many keys: nothing is written");
  for (Key& key : workspace->TakeMissing()) {
    if (!context_->IsInRoundsOf(op->slot(), key)) {
      return RoundVerdict::Refuse(ProgramStatus::kScattered);
    }
    round.late.push_back(std::move(key));
  }
  // A program that has only read needs its copies no more. They may take a gigabyte.
  if (!outcome.changed && !outcome.waiting) workspace->Clear();
  op->warm = false;  // a checkpoint may have moved its values to the disk
  return RoundVerdict::ConfirmAgain();
}

}  // namespace cartwheel
