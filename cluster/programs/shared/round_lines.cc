#include "cluster/programs/shared/round_lines.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "cluster/programs/shared/round.h"

namespace cartwheel {

Operation* RoundLines::Open(uint16_t slot) const {
  const auto found = lines_.find(slot);
  return found == lines_.end() ? nullptr : found->second.open;
}

Operation* RoundLines::Asking(uint16_t slot) const {
  const auto found = lines_.find(slot);
  return found == lines_.end() ? nullptr : found->second.asking;
}

Operation* RoundLines::Current(uint16_t slot) const {
  const auto found = lines_.find(slot);
  if (found == lines_.end()) return nullptr;
  if (found->second.asking != nullptr) return found->second.asking;
  const auto& rounds = found->second.rounds;
  const auto first = std::ranges::find(rounds, Stage::kCollecting, &Operation::stage);
  return first == rounds.end() ? nullptr : *first;
}

bool RoundLines::FollowsUnstored(const Operation& op, bool Round::*flag) const {
  for (const uint16_t slot : RoundOf(op).slots) {
    for (const Operation* other : lines_.at(slot).rounds) {
      if (other != &op && (RoundOf(*other)).*flag && !RoundOf(*other).stored) return true;
    }
  }
  return false;
}

bool RoundLines::Follow(NodeId sender, uint16_t slot) {
  if (!Has(slot)) return false;
  for (Operation* const op : RoundsOf(slot)) {
    if (!RoundOf(*op).HasProgramOf(sender, slot)) continue;
    RoundOf(*op).is_followed = true;
    return true;
  }
  return false;
}

Operation* RoundLines::AddRound(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w) {
  Operation* op = operations_->AllocateAt(step, OperationType::kRound, {slot, 0, 0});
  OperationTable::SetStage(op, Stage::kCollecting);
  op->r = r;
  op->w = w;
  if (!context_->Holds(slot, context_->self())) {
    op->hint_for = context_->FirstDown(slot);
    op->sloppy = true;
  }
  if (op->round == nullptr) op->round = std::make_unique<Round>();
  RoundOf(*op).workspace.Seed(context_->random.Next());
  RoundOf(*op).number = ++last_round_;
  return op;
}

// Puts the round in the slot's line, behind the first `place` others.
void RoundLines::EnterLine(Line* line, size_t place, uint16_t slot, Operation* op) {
  if (place == 0 && !line->rounds.empty()) ++RoundOf(*line->rounds.front()).waits;
  line->rounds.insert(line->rounds.begin() + static_cast<ptrdiff_t>(place), op);
  RoundOf(*op).slots.push_back(slot);
  RoundOf(*op).waits += place > 0 ? 1 : 0;
}

void RoundLines::EnterBehind(const Operation* earlier, uint16_t slot, Operation* op) {
  Line& line = lines_.at(slot);
  const auto place = std::ranges::find(line.rounds, earlier) - line.rounds.begin();
  EnterLine(&line, static_cast<size_t>(place) + 1, slot, op);
}

void RoundLines::Append(uint16_t slot, Operation* op) {
  Line& line = lines_[slot];
  EnterLine(&line, line.rounds.size(), slot, op);
  line.open = op;
}

void RoundLines::AppendOrFollow(uint16_t slot, uint64_t transaction, Operation* op) {
  const Operation* const earlier = RoundOfTransaction(slot, transaction);
  earlier != nullptr ? EnterBehind(earlier, slot, op) : Append(slot, op);
}

Operation* RoundLines::RoundOfTransaction(uint16_t slot, uint64_t transaction) const {
  if (transaction == 0 || !Has(slot)) return nullptr;
  for (Operation* const op : RoundsOf(slot)) {
    if (RoundOf(*op).transaction() == transaction) return op;
  }
  return nullptr;
}

bool RoundLines::HasOpenTransaction(uint16_t slot) const {
  return Has(slot) && std::ranges::any_of(RoundsOf(slot), [](const Operation* op) {
           return RoundOf(*op).transaction() != 0 && !RoundOf(*op).ran;
         });
}

bool RoundLines::AppendIfFirst(uint16_t slot, Operation* op) {
  const auto [line, is_new] = lines_.try_emplace(slot);
  if (!is_new) return false;
  line->second.rounds.push_back(op);
  line->second.open = op;
  RoundOf(*op).slots.push_back(slot);
  return true;
}

Operation* RoundLines::AddFirstRound(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w) {
  Line& line = lines_[slot];
  const auto next = std::ranges::find_if(line.rounds, [](const Operation* other) {
    return other->stage == Stage::kCollecting && !RoundOf(*other).goes_first;
  });
  Operation* op = AddRound(step, slot, r, w);
  RoundOf(*op).goes_first = true;
  EnterLine(&line, static_cast<size_t>(next - line.rounds.begin()), slot, op);
  return op;
}

std::vector<uint64_t> RoundLines::Leave(Operation* op) {
  are_followers_due_ |= RoundOf(*op).is_followed;
  std::vector<uint64_t> first;
  for (const uint16_t slot : RoundOf(*op).slots) {
    const auto found = lines_.find(slot);
    CHECK(found != lines_.end());
    Line& line = found->second;
    if (line.asking == op) line.asking = nullptr;
    if (line.open == op) line.open = nullptr;
    const auto place = std::find(line.rounds.begin(), line.rounds.end(), op);
    CHECK(place != line.rounds.end());
    const bool was_first = place == line.rounds.begin();
    if (RoundOf(*op).ran && !RoundOf(*op).stored) {
      std::for_each(place + 1, line.rounds.end(),
                    [](Operation* later) { RoundOf(*later).doomed = RoundOf(*later).ran; });
    }
    line.rounds.erase(place);
    if (line.rounds.empty()) {
      lines_.erase(found);
    } else if (was_first && --RoundOf(*line.rounds.front()).waits == 0) {
      first.push_back(line.rounds.front()->id);
    }
  }
  return first;
}

void RoundLines::BeginAsking(Operation* op) {
  RoundOf(*op).gathers = false;
  if (RoundOf(*op).slots.size() == 1) Absorb(op);
  for (const uint16_t slot : RoundOf(*op).slots) {
    Line& line = lines_.at(slot);
    CHECK(line.asking == nullptr);
    line.asking = op;
    if (line.open == op) line.open = nullptr;
  }
}

void RoundLines::EndAsking(const Operation& op) {
  for (const uint16_t slot : RoundOf(op).slots) {
    Line& line = lines_.at(slot);
    CHECK(line.asking == &op);  // only one round of a slot is between its question and its run
    line.asking = nullptr;
  }
}

// A round of woken clients takes the programs that have waited behind it: one question serves all.
void RoundLines::Absorb(Operation* op) {
  Round& round = RoundOf(*op);
  // Another round's answer must not wait for more than its own woken clients.
  const auto holds_answer = [](const Round::Entry& entry) { return entry.woken_by != 0; };
  if (!round.goes_first || std::ranges::any_of(round.entries, holds_answer)) return;
  const auto& rounds = lines_.at(round.slots[0]).rounds;
  while (rounds.back() != op) {
    Operation* const next = *(std::find(rounds.begin(), rounds.end(), op) + 1);
    Round& later = RoundOf(*next);
    const bool is_alike = next->r == op->r && next->w == op->w && later.slots == round.slots;
    const bool is_plain = !later.is_batched() && !later.goes_first && later.late.empty() &&
                          later.transaction() == 0 && later.largest <= Round::kMostSharedBytes;
    if (!is_alike || !is_plain || later.IsLong() || next->stage != Stage::kCollecting) return;
    if (round.entries.size() + later.entries.size() > Round::kMostPrograms) return;
    for (Round::Entry& entry : later.entries) round.Add(std::move(entry));
    round.number = std::min(round.number, later.number);
    op->started_us = std::min(op->started_us, next->started_us);
    op->forgiven_us = std::max(op->forgiven_us, next->forgiven_us);
    op->final_us = std::min(op->final_us, next->final_us);
    Leave(next);
    operations_->Free(next);
  }
}

void RoundLines::Split(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  round.Refund();
  round.Unfold();
  const auto slots = round.slots;
  for (const uint16_t slot : slots) {
    Operation* own = AddRound(step, slot, op->r, op->w);
    own->started_us = op->started_us;
    RoundOf(*own).number = round.number;
    for (Round::Entry& entry : round.entries) {
      if (entry.slot != slot) continue;
      Round::Entry& moved = RoundOf(*own).Add(std::move(entry));
      RoundOf(*own).largest = std::max<size_t>(
          {RoundOf(*own).largest, moved.bytes.size(), context_->MadeBytes(moved.call)});
    }
    for (Key& key : round.late) {
      if (context_->SlotOf(key) == slot) {
        RoundOf(*own).late.push_back(std::move(key));
      }
    }
    if (RoundOf(*own).transaction() != 0) {
      RoundOf(*own).ballot.losses = round.ballot.losses;
      operations_->AllowTransfer(own, 16 * static_cast<size_t>(op->transfer_us));
    }
    EnterBehind(op, slot, own);
  }
  Leave(op);
  op->answered = true;
  operations_->Free(op);
}

void RoundLines::SplitOff(const NodeStep& step, Operation* op, size_t first,
                          std::vector<Key> late) {
  Round& round = RoundOf(*op);
  round.Refund();
  Operation* next = AddRound(step, round.entries[first].slot, op->r, op->w);
  // The programs get the remaining time of the oldest one.
  const auto oldest =
      std::ranges::min_element(round.entries.begin() + static_cast<ptrdiff_t>(first),
                               round.entries.end(), {}, &Round::Entry::joined_us);
  next->started_us = std::max(op->started_us, oldest->joined_us);
  next->final_us = op->final_us + (next->started_us - op->started_us);
  next->transfer_us = op->transfer_us;
  operations_->Schedule(*next);
  RoundOf(*next).number = round.number;  // it counts as begun with this round
  RoundOf(*next).largest = round.largest;
  // In one piece, a script names only one late key in each run. In slices it continues, and needs
  // only one more question.
  constexpr size_t kMostRuns = 16;
  if (late.size() == 1 && round.late.size() >= kMostRuns && !op->cache)
    round.entries[first].is_long = true;
  // The program still needs the keys that it named in earlier runs.
  late.insert(late.end(), round.late.begin(), round.late.end());
  RoundOf(*next).late = std::move(late);
  for (size_t i = first; i < round.entries.size(); ++i) {
    Round::Entry& moved = RoundOf(*next).Add(std::move(round.entries[i]));
    const auto& slots = RoundOf(*next).slots;
    if (std::find(slots.begin(), slots.end(), moved.slot) != slots.end()) continue;
    EnterBehind(op, moved.slot, next);
  }
  round.entries.resize(first);
}

}  // namespace cartwheel
