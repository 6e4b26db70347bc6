#include "cluster/programs/home/batch_home.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "cluster/messages/batch_messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/shared/round.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

// Whether the round may keep the rounds behind it waiting for more than a round trip.
bool MayTakeLong(const Operation& op) {
  const Round& round = RoundOf(op);
  const bool is_quick = op.stage == Stage::kCollecting || op.stage == Stage::kReading;
  return !is_quick || round.IsLong() || round.largest > Round::kMostSharedBytes;
}

}  // namespace

bool BatchHome::Run(const NodeStep& step, const ProgramHead& head, std::string_view commands) {
  const auto source = std::make_shared<const std::string>(commands);
  const uint64_t list = HashOfList(context_->ring->PreferenceList(head.slot));
  CommandRun run = std::move(spare_);
  run.Clear();
  for (Reader in(*source); !in.done();) {
    if (run.commands.size() == BatchRequest::kMostCommands || !ReadCommand(&in, &run)) return false;
  }
  if (!Locate(&run, list)) return false;
  Operation* const op = RoundFor(step, head, list);
  Batched& batched = RoundOf(*op).batched;
  const auto part = static_cast<uint32_t>(batched.parts.size());
  batched.parts.push_back({head, source, step.now.mono_us});
  batched.bytes += source->size();
  const auto first_word = static_cast<uint32_t>(batched.run.words.size());
  batched.run.words.insert(batched.run.words.end(), run.words.begin(), run.words.end());
  const auto first_queued = static_cast<uint32_t>(batched.run.queued.size());
  batched.run.queued.insert(batched.run.queued.end(), run.queued.begin(), run.queued.end());
  // A command that goes alone takes the later ones of its slot with it.
  std::vector<uint32_t> alone;
  for (uint32_t index = 0; index < run.commands.size(); ++index) {
    const CommandRun::Command& command = run.commands[index];
    const auto shares_slot = [&](uint32_t other) {
      return run.commands[other].at.slot == command.at.slot;
    };
    if (std::any_of(alone.rbegin(), alone.rend(), shares_slot) || !Enter(op, run, command)) {
      alone.push_back(index);
      continue;
    }
    batched.run.commands.emplace_back(command).first_word += first_word;
    batched.origins.push_back({part, index});
    if (HasShortForm(command)) continue;
    batched.run.commands.back().first_queued += first_queued;
    batched.has_scripts = batched.has_scripts || command.RunsScript();
    batched.has_more_keys = batched.has_more_keys || batched.has_scripts || command.keys.count > 1;
    batched.peeks = batched.peeks || run.Peeks(command);
  }
  if (batched.empty()) {
    operations_->Free(op);
  } else {
    op->position.slot = RoundOf(*op).slots.front();
  }
  for (const uint32_t index : alone) {
    ProgramHead own = head;
    own.request += index;
    if (own.name != 0) own.name += index;
    own.slot = run.commands[index].at.slot;
    home_->Run(step, own, CallOf(run, run.commands[index]));
  }
  spare_ = std::move(run);
  return true;
}

bool BatchHome::Locate(CommandRun* run, uint64_t list) const {
  const CommandRun::Command* before = nullptr;
  for (CommandRun::Command& command : run->commands) {
    if (context_->IsSealed(command.db)) return false;
    const std::string_view key = run->KeyOf(command);
    if (before != nullptr && before->db == command.db && run->KeyOf(*before) == key) {
      command.at = before->at;
    } else {
      command.at = context_->Locate(command.db, key).position;
      const Ring& ring = *context_->ring;
      if (HashOfList(ring.PreferenceList(command.at.slot)) != list || ring.Moves(command.at.slot))
        return false;
    }
    if (command.keys.count > 1 && !run->StaysInSlot(command, context_->state->settings.keys))
      return false;
    before = &command;
  }
  return before != nullptr;
}

Operation* BatchHome::RoundFor(const NodeStep& step, const ProgramHead& head, uint64_t list) {
  constexpr size_t kMostBytes = 1 << 20;
  // Earlier placements leave their lists behind.
  if (newest_.size() > context_->ring->partition_count()) newest_.clear();
  uint64_t& newest = newest_[list];
  Operation* op = operations_->Find(newest);
  if (op != nullptr && op->stage == Stage::kCollecting && op->r == head.r && op->w == head.w) {
    const Round& round = RoundOf(*op);
    const bool has_room =
        round.batched.size() < Round::kMostPrograms && round.batched.bytes < kMostBytes;
    if (round.is_batched() && round.settled && has_room) return op;
  }
  op = home_->AddGathering(step, head.slot, head.r, head.w);
  newest = op->id;
  return op;
}

// Puts the round into the line of the command's slot. Returns false if the command must go alone.
bool BatchHome::Enter(Operation* op, const CommandRun& run, const CommandRun::Command& command) {
  const uint16_t slot = command.at.slot;
  const uint64_t most_bytes = context_->options.programs.max_value_bytes;
  const auto makes_much = [most_bytes](const CommandRow& row, CommandRun::Words words) {
    return HasReach(row.name) && ReachOf(row.name, words, most_bytes) >= kLargeObjectBytes;
  };
  if (run.AnyPart(command, makes_much)) return false;
  if (waker_->HasStakeIn(slot, {command.db, run.KeyOf(command)})) return false;
  if (lines_->AppendIfFirst(slot, op)) return true;
  const Operation* const open = lines_->Open(slot);
  if (open == op) return true;
  if (open != nullptr && !RoundOf(*open).is_batched()) return false;
  const Operation* const current = lines_->Current(slot);
  if (current != nullptr && MayTakeLong(*current)) return false;
  if (std::ranges::count(lines_->RoundsOf(slot), op) != 0) return false;
  lines_->Append(slot, op);
  return true;
}

}  // namespace cartwheel
