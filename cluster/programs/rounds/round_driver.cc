#include "cluster/programs/rounds/round_driver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/programs/in_place/script_output.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/operations/client_answers.h"

namespace cartwheel {

void RoundDriver::Begin(const NodeStep& step, Operation* op) {
  if (MayAsk(*op)) return Ask(step, op);
  RoundOf(*op).gathers = false;
  if (RoundOf(*op).is_batched()) return AwaitSlots(step, op);
  // One of its slots waits for clients that were woken.
  SplitAndAsk(step, op);
}

void RoundDriver::AwaitSlots(const NodeStep& step, Operation* op) {
  op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs();
  operations_->Schedule(*op);
}

// Trouble in one slot must not hold up the others. An earlier batched round has the same nodes, so
// it is no slower than this one would be.
void RoundDriver::OnWaited(const NodeStep& step, Operation* op) {
  const auto is_calm = [this](uint16_t slot) {
    return !gates_->IsClosed(slot) && RoundOf(*lines_->Current(slot)).is_batched();
  };
  const bool may_wait =
      RoundOf(*op).slots.size() == 1 || std::ranges::all_of(RoundOf(*op).slots, is_calm);
  may_wait ? AwaitSlots(step, op) : SplitAndAsk(step, op);
}

void RoundDriver::AskNext(const NodeStep& step, uint16_t slot) {
  Operation* const op = lines_->Current(slot);
  if (op == nullptr) return;
  if (op->stage == Stage::kCollecting) {
    if (!RoundOf(*op).gathers && MayAsk(*op)) Ask(step, op);
  } else if (RoundOf(*op).is_bound && !lines_->FollowsUnstored(*op, &Round::binds)) {
    RoundOf(*op).is_bound = false;
    if (op->stage != Stage::kReading) return;
    RoundOf(*op).ballot.is_confirmed ? AfterRead(step, op, confirmation_->Check(step, op))
                                     : Run(step, op);
  }
}

// Whether the round is the next one in all its slots, and those wait for no woken clients.
bool RoundDriver::MayAsk(const Operation& op) const {
  return op.stage == Stage::kCollecting &&
         std::ranges::all_of(RoundOf(op).slots, [&](uint16_t slot) {
           return !gates_->IsClosed(slot) && lines_->Current(slot) == &op;
         });
}

// The round asks the other replicas. Programs that arrive meanwhile join the round behind it. So
// one question or vote serves many programs of a hot key.
void RoundDriver::Ask(const NodeStep& step, Operation* op) {
  lines_->BeginAsking(op);
  Round& round = RoundOf(*op);
  if (!round.IsLong()) round.PutPushesFirst();
  if (round.IsLong() && round.slots.size() == 1 && round.entries.size() > 1)
    runner_->RunLater(step, op, 1);
  Confirm(step, op);
}

void RoundDriver::Confirm(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  round.is_voted = votes_->Apply(*op);
  round.ballot.is_confirmed = !round.is_voted || votes_->NeedConfirmation(*op, step.now);
  confirmation_->NoteKeys(step, op);
  if (context_->replica.MayBeCold()) {
    context_->replica.LookAhead(round.places);
    const Reach reach =
        round.NeedsNoValues() || round.OnlyReadsParts() ? Reach::kOutline : Reach::kAll;
    const auto is_cold = [&](const Position& place) {
      return context_->replica.IsCold(place, reach);
    };
    // A cold key must not hold up the programs of other slots.
    if (round.slots.size() > 1 && std::ranges::any_of(round.places, is_cold)) {
      return SplitAndAsk(step, op);
    }
    const Needs needs{.places = round.places, .reach = reach};
    if (round.slots.size() == 1 && !operations_->Ready(step, op, needs)) return;
  }
  AskReplicas(step, op);
}

void RoundDriver::OnFetched(const NodeStep& step, Operation* op) {
  confirmation_->NoteKeys(step, op);
  AskReplicas(step, op);
}

void RoundDriver::AskReplicas(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  // The runner of a batch stops at a key that is large or damaged.
  if (round.ballot.is_confirmed || !round.is_batched()) {
    confirmation_->NoteVersions(step, op);
  } else {
    round.have.assign(round.places.size(), 0);
    round.lacked.clear();
  }
  if (round.IsUneven()) return SplitAndAsk(step, op);
  round.ballot.is_confirmed = round.ballot.is_confirmed || !round.has_copies;
  if (round.ballot.is_confirmed) return AfterRead(step, op, confirmation_->Ask(step, op));
  op->timeout_us = kNoDeadline;
  operations_->Schedule(*op);
  Run(step, op);
}

void RoundDriver::ConfirmAgain(const NodeStep& step, Operation* op) {
  operations_->Renumber(op);
  Confirm(step, op);
}

// Each slot of the round goes on by itself.
void RoundDriver::SplitAndAsk(const NodeStep& step, Operation* op) {
  const auto slots = RoundOf(*op).slots;
  if (slots.size() > 1) lines_->Split(step, op);
  for (const uint16_t slot : slots) AskNext(step, slot);
}

void RoundDriver::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (progress == ReadProgress::kTooFew) {
    // A full home cannot store the versions that it lacks. A node that has them can run a DEL.
    if (context_->options.programs.in_memory && context_->replica.RefusesCopy(true))
      return Follow(step, op, RoundVerdict::Refuse(ProgramStatus::kFull));
    return EndWithoutQuorum(step, op, 'R');
  }
  confirmation_->Finish(step, *op);
  Run(step, op);
}

void RoundDriver::Run(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  // Without voters, witnesses must have noted the programs' names.
  if (const bool is_voted = votes_->Apply(*op);
      std::exchange(round.is_voted, is_voted) && !is_voted)
    return ConfirmAgain(step, op);
  const bool is_long = round.IsLong();
  const RoundVerdict verdict = runner_->Run(step, op);
  if (!verdict.goes_on()) return Follow(step, op, verdict);
  writer_->Prepare(op);
  // A long read has taken effect when it copied its confirmed keys.
  const bool has_run = round.is_batched() || !round.entries.empty();
  if (round.transaction() != 0 ||
      (round.is_voted && has_run && !round.ballot.unstored.places().empty() &&
       !(is_long && round.writes.empty() && round.ballot.is_confirmed)))
    return AfterVote(step, op, votes_->Begin(step, op));
  LogScripts(step, &round.ballot.said);
  round.ran = true;
  lines_->EndAsking(*op);
  round.writes.empty() ? operations_->EnterStage(step, op, Stage::kAnswering)
                       : writer_->Spread(step, op);
  const auto slots = round.slots;  // a copy: the answer may free the round
  op->stage == Stage::kAnswering ? answers_->Settle(step, op) : CheckWrite(step, op);
  for (const uint16_t slot : slots) AskNext(step, slot);
}

void RoundDriver::AfterVote(const NodeStep& step, Operation* op, Tally tally) {
  if (tally == Tally::kOpen || tally == Tally::kLost) return;
  Round& round = RoundOf(*op);
  freed_slots_.insert(freed_slots_.end(), round.slots.begin(), round.slots.end());
  if (tally == Tally::kUndone)
    return answers_->RefuseAll(step, op, {.status = ProgramStatus::kLate, .outcome = {}});
  if (tally == Tally::kUnknown) {
    return answers_->RefuseAll(
        step, op,
        {.status = ProgramStatus::kNoQuorum, .which = 'W', .needed = op->w, .outcome = {}});
  }
  round.ran = true;
  lines_->EndAsking(*op);
  op->stage == Stage::kAnswering ? answers_->Settle(step, op) : CheckWrite(step, op);
}

void RoundDriver::AskFreedSlots(const NodeStep& step) {
  for (const uint16_t slot : std::exchange(freed_slots_, {})) AskNext(step, slot);
}

void RoundDriver::Follow(const NodeStep& step, Operation* op, const RoundVerdict& verdict) {
  switch (verdict.next) {
    case RoundVerdict::Next::kGoOn:
    case RoundVerdict::Next::kWait: break;
    case RoundVerdict::Next::kConfirmAgain: ConfirmAgain(step, op); break;
    case RoundVerdict::Next::kPause:
      if (RoundOf(*op).slots.size() > 1) return SplitAndAsk(step, op);
      return operations_->Pause(step, op, kLookAgainUs);
    case RoundVerdict::Next::kRefuse: Refuse(step, op, verdict.Refusal()); break;
  }
}

void RoundDriver::OnSlicesDue(const NodeStep& step, Operation* op) {
  const RoundVerdict verdict = slices_->CheckRun(step, *op);
  if (!verdict.goes_on()) return Follow(step, op, verdict);
  const Slicer::Hold hold = context_->slicer.HoldOf(op->slot(), step.now.mono_us);
  if (hold.waits || hold.busy != ScriptKind::kNone) RefuseLaterRounds(step, op->slot(), hold.busy);
  Follow(step, op, slices_->Continue(step, op));
}

void RoundDriver::RefuseLaterRounds(const NodeStep& step, uint16_t slot, ScriptKind busy) {
  std::vector<uint64_t> later;
  for (const Operation* const other : lines_->RoundsOf(slot)) {
    // A transaction must not wait here, while it holds keys of other slots.
    const bool is_refused = RoundOf(*other).transaction() != 0 ||
                            (busy != ScriptKind::kNone && RoundOf(*other).slots.size() == 1);
    if (other->stage == Stage::kCollecting && is_refused) later.push_back(other->id);
  }
  for (const uint64_t id : later) {
    Operation* const other = operations_->Find(id);
    if (other == nullptr) continue;
    Follow(step, other,
           busy == ScriptKind::kNone ? RoundVerdict::Refuse(ProgramStatus::kBusy)
                                     : RoundVerdict::Refuse(ProgramStatus::kBusy, BusyText(busy)));
  }
}

void RoundDriver::CheckWrite(const NodeStep& step, Operation* op) {
  if (operations_->IsHeld(*op)) return;
  if (!storing_->ReachesQuorum(step, op)) return operations_->FreeIfDone(op);
  if (storing_->HasQuorum(*op, context_->self())) op->after = 0;  // the quorum needs no local disk
  if (RoundOf(*op).writes.empty()) op->asked.clear();             // the others lack nothing
  if (!RoundOf(*op).binds) return answers_->Settle(step, op);
  const auto slots = RoundOf(*op).slots;
  answers_->Settle(step, op);
  for (const uint16_t slot : slots) AskNext(step, slot);
}

void RoundDriver::Refuse(const NodeStep& step, Operation* op, const ProgramResponse& refusal) {
  const auto slots = RoundOf(*op).slots;
  answers_->RefuseAll(step, op, refusal);
  for (const uint16_t slot : slots) AskNext(step, slot);
}

void RoundDriver::EndWithoutQuorum(const NodeStep& step, Operation* op, char which) {
  if (op->answered) return operations_->Free(op);
  const NoQuorum counts = NoQuorumOf(*context_->ring, *op, which);
  Refuse(step, op,
         {.status = ProgramStatus::kNoQuorum,
          .which = which,
          .needed = counts.needed,
          .answered = counts.answered,
          .outcome = {}});
}

}  // namespace cartwheel
