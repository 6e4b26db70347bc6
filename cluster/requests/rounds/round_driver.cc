#include "cluster/requests/rounds/round_driver.h"

#include <algorithm>
#include <vector>

#include "cluster/requests/operations/client_answers.h"

namespace cartwheel {

void RoundDriver::Begin(const Turn& turn, Operation* op) {
  if (MayAsk(*op)) return Ask(turn, op);
  // One of its slots waits for clients that were called.
  op->round->gathers = false;
  SplitAndAsk(turn, op);
}

void RoundDriver::AskNext(const Turn& turn, uint16_t slot) {
  Operation* const op = lines_->Current(slot);
  if (op == nullptr) return;
  if (op->stage == Stage::kCollecting) {
    if (!op->round->gathers && MayAsk(*op)) Ask(turn, op);
  } else if (op->round->is_bound && !lines_->FollowsUnstored(*op, &Round::binds)) {
    op->round->is_bound = false;
    if (op->stage == Stage::kReading) AfterRead(turn, op, confirmation_->Check(turn, op));
  }
}

// Whether the round's slots have no asking round, and wait for no called clients.
bool RoundDriver::MayAsk(const Operation& op) const {
  return std::ranges::all_of(op.round->slots, [this](uint16_t slot) {
    return !gates_->IsClosed(slot) && lines_->Asking(slot) == nullptr;
  });
}

// The round asks the other replicas. Programs that arrive meanwhile join the round behind it. So
// one question serves many programs of a hot key.
void RoundDriver::Ask(const Turn& turn, Operation* op) {
  lines_->BeginAsking(op);
  Round& round = *op->round;
  if (!round.IsLong()) round.PutPushesFirst();
  if (round.IsLong() && round.slots.size() == 1 && round.entries.size() > 1)
    runner_->RunLater(turn, op, 1);
  Confirm(turn, op);
}

void RoundDriver::Confirm(const Turn& turn, Operation* op) {
  confirmation_->NoteKeys(turn, op);
  if (op->round->IsUneven()) return SplitAndAsk(turn, op);
  AfterRead(turn, op, confirmation_->Ask(turn, op));
}

void RoundDriver::ConfirmAgain(const Turn& turn, Operation* op) {
  operations_->Renumber(op);
  Confirm(turn, op);
}

// Each slot of the round goes on by itself.
void RoundDriver::SplitAndAsk(const Turn& turn, Operation* op) {
  const auto slots = op->round->slots;
  if (slots.size() > 1) lines_->Split(turn, op);
  for (const uint16_t slot : slots) AskNext(turn, slot);
}

void RoundDriver::AfterRead(const Turn& turn, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (progress == ReadProgress::kTooFew) return EndWithoutQuorum(turn, op, 'R');
  confirmation_->Finish(turn, *op);
  Run(turn, op);
}

void RoundDriver::Run(const Turn& turn, Operation* op) {
  const RoundVerdict verdict = runner_->Run(turn, op);
  if (!verdict.goes_on()) return Follow(turn, op, verdict);
  const auto slots = op->round->slots;  // a copy: the answer may free the round
  op->stage == Stage::kAnswering ? answers_->Settle(turn, op) : CheckWrite(turn, op);
  for (const uint16_t slot : slots) AskNext(turn, slot);
}

void RoundDriver::Follow(const Turn& turn, Operation* op, const RoundVerdict& verdict) {
  switch (verdict.next) {
    case RoundVerdict::Next::kGoOn:
    case RoundVerdict::Next::kWait: break;
    case RoundVerdict::Next::kConfirmAgain: ConfirmAgain(turn, op); break;
    case RoundVerdict::Next::kRefuse: Refuse(turn, op, verdict.Refusal()); break;
  }
}

void RoundDriver::OnSlicesDue(const Turn& turn, Operation* op) {
  const RoundVerdict verdict = slices_->CheckRun(turn, *op);
  if (!verdict.goes_on()) return Follow(turn, op, verdict);
  const ScriptKind busy = context_->slicer.HoldOf(op->slot(), turn.now.mono_us).busy;
  if (busy != ScriptKind::kNone) RefuseLaterRounds(turn, op->slot(), busy);
  Follow(turn, op, slices_->Continue(turn, op));
}

void RoundDriver::RefuseLaterRounds(const Turn& turn, uint16_t slot, ScriptKind busy) {
  std::vector<uint64_t> later;
  for (const Operation* const other : lines_->RoundsOf(slot)) {
    if (other->stage == Stage::kCollecting && other->round->slots.size() == 1) {
      later.push_back(other->id);
    }
  }
  for (const uint64_t id : later) {
    Operation* const other = operations_->Find(id);
    if (other != nullptr)
      Follow(turn, other, RoundVerdict::Refuse(ProgramStatus::kBusy, BusyText(busy)));
  }
}

void RoundDriver::CheckWrite(const Turn& turn, Operation* op) {
  if (operations_->IsHeld(*op)) return;
  if (!storing_->ReachesQuorum(turn, op)) return operations_->FreeIfDone(op);
  if (storing_->HasQuorum(*op, context_->self())) op->after = 0;  // the quorum needs no local disk
  if (!op->round->binds) return answers_->Settle(turn, op);
  const auto slots = op->round->slots;
  answers_->Settle(turn, op);
  for (const uint16_t slot : slots) AskNext(turn, slot);
}

void RoundDriver::Refuse(const Turn& turn, Operation* op, const ProgramResponse& refusal) {
  const auto slots = op->round->slots;
  answers_->RefuseAll(turn, op, refusal);
  for (const uint16_t slot : slots) AskNext(turn, slot);
}

void RoundDriver::EndWithoutQuorum(const Turn& turn, Operation* op, char which) {
  if (op->answered) return operations_->Free(op);
  const NoQuorum counts = NoQuorumOf(*context_->ring, *op, which);
  Refuse(turn, op,
         {.status = ProgramStatus::kNoQuorum,
          .which = which,
          .needed = counts.needed,
          .answered = counts.answered,
          .outcome = {}});
}

}  // namespace cartwheel
