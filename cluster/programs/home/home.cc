#include "cluster/programs/home/home.h"

#include <algorithm>
#include <utility>

#include "cluster/programs/shared/round.h"

namespace cartwheel {
namespace {

constexpr size_t kMostGathered = 128;  // programs in a round of several slots: others wait

// Whether there is a round, and it can take a program with the quorums of this one.
bool TakesProgram(const Operation* op, const ProgramHead& head) {
  return op != nullptr && !RoundOf(*op).is_batched() && op->r == head.r && op->w == head.w &&
         RoundOf(*op).transaction() == 0 && RoundOf(*op).entries.size() < Round::kMostPrograms;
}

}  // namespace

void Home::Run(const NodeStep& step, const ProgramHead& head, Bytes&& call) {
  Round::Entry entry{head, std::move(call)};
  const uint16_t slot = head.slot;
  if (head.may_wait() && gates_->Receive(&entry)) return OpenIfAllCame(step, slot);
  Operation* op = lines_->Open(slot);
  if (op != nullptr && RoundOf(*op).slots.size() == 1) RoundOf(*op).Unfold();
  if (!TakesProgram(op, head)) {
    // An earlier round may still be gathering, although it is no longer open.
    const bool idle = !gates_->IsClosed(slot) && op == nullptr && lines_->Current(slot) == nullptr;
    op = idle ? GatheringFor(step, slot, head.r, head.w)
              : lines_->AddRound(step, slot, head.r, head.w);
    lines_->Append(slot, op);
  }
  if (Join(step, op, std::move(entry))) driver_->AskNext(step, slot);
}

void Home::OpenIfAllCame(const NodeStep& step, uint16_t slot) {
  if (gates_->HaveAllCome(slot)) RunWoken(step, slot, gates_->Open(slot));
}

void Home::RunWoken(const NodeStep& step, uint16_t slot, Gate gate) {
  uint64_t last = 0;
  for (WokenClient& woken : gate) {
    if (!woken.came) continue;
    Operation* op = operations_->Find(last);
    if (!TakesProgram(op, woken.entry)) {
      op = lines_->AddFirstRound(step, slot, woken.entry.r, woken.entry.w);
      last = op->id;
    }
    Join(step, op, std::move(woken.entry));
  }
  driver_->AskNext(step, slot);
}

// Adds the program to the round, or refuses it and returns false. Frees a round that stays empty.
bool Home::Join(const NodeStep& step, Operation* op, Round::Entry&& entry) {
  Round::Entry& added = RoundOf(*op).entries.emplace_back(std::move(entry));
  const uint16_t slot = added.slot;
  added.joined_us = step.now.mono_us;
  bool in_slot = true;
  bool is_sealed = false;
  bool understood = added.Decode();
  added.call.ForEachKey([&](const KeyName& key) {
    understood = understood && MayName(key.db, key.bytes);
    in_slot = in_slot && context_->SlotOf(key) == slot;
    is_sealed = is_sealed || context_->IsSealed(key.db);
  });
  // A script may name no key.
  if (understood && !added.call.commands.empty())
    is_sealed = is_sealed || context_->IsSealed(added.call.commands[0].db);
  if (!understood || !in_slot || is_sealed) {
    const NodeId from = added.from;
    ProgramResponse refusal{
        .request = added.request, .status = ProgramStatus::kFailed, .outcome = {}, .slot = slot};
    if (!understood) {
      refusal.outcome.reply = "malformed program";
    } else if (is_sealed) {
      refusal.status = ProgramStatus::kBusy;
      refusal.outcome.reply = LocalWrites::Sealed().error().message;
    } else {
      refusal.status = ProgramStatus::kScattered;
    }
    answers_->Dismiss(added);
    RoundOf(*op).entries.pop_back();
    if (RoundOf(*op).entries.empty()) {
      lines_->Leave(op);
      operations_->Free(op);
    }
    answers_->Respond(step, from, std::move(refusal));
    return false;
  }
  RoundOf(*op).largest =
      std::max<size_t>({RoundOf(*op).largest, added.bytes.size(), context_->MadeBytes(added.call)});
  operations_->AllowTransfer(op, RoundOf(*op).largest);
  return true;
}

// Returns this turn's round for the slot. Slots share a round if they have the same nodes in the
// same order. A slot that moves gets its own round.
Operation* Home::GatheringFor(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w) {
  const Ring& ring = *context_->ring;
  if (ring.Moves(slot)) return AddGathering(step, slot, r, w);
  const auto list = ring.PreferenceList(slot);
  for (const uint64_t id : gathering_) {
    Operation* op = operations_->Find(id);
    // A round may have begun in EndTurn already, and its answer may bring more programs.
    if (op == nullptr || !RoundOf(*op).gathers || ring.Moves(op->slot())) continue;
    if (op->r != r || op->w != w) continue;
    if (RoundOf(*op).is_batched() || RoundOf(*op).entries.size() >= kMostGathered) continue;
    const auto other = ring.PreferenceList(op->slot());
    if (std::equal(list.begin(), list.end(), other.begin(), other.end())) return op;
  }
  return AddGathering(step, slot, r, w);
}

Operation* Home::AddGathering(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w) {
  Operation* op = lines_->AddRound(step, slot, r, w);
  RoundOf(*op).gathers = true;
  gathering_.push_back(op->id);
  return op;
}

// Programs that arrive in the same turn run in one round.
void Home::EndTurn(const NodeStep& step) {
  for (size_t i = 0; i < gathering_.size(); ++i) {
    Operation* op = operations_->Find(gathering_[i]);
    if (op != nullptr) driver_->Begin(step, op);
  }
  gathering_.clear();
}

}  // namespace cartwheel
