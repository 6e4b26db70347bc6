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
  const bool is_quick =
      op.stage == Stage::kCollecting || op.stage == Stage::kReading || op.stage == Stage::kVoting;
  return !is_quick || round.IsLong() || round.largest > Round::kMostSharedBytes;
}

}  // namespace

bool BatchHome::Run(const NodeStep& step, const ProgramHead& head, std::string_view commands) {
  const auto source = std::make_shared<const std::string>(commands);
  const uint64_t list = GroupOfSlot(*context_, head.slot, context_->self());
  CommandRun run = std::move(spare_);
  run.Clear();
  for (Reader in(*source); !in.done();) {
    if (run.commands.size() == BatchRequest::kMostCommands || !ReadCommand(&in, &run)) return false;
  }
  if (!Locate(&run, list)) return false;
  Add(step, {head, source, step.now.mono_us}, list, std::move(run));
  return true;
}

void BatchHome::RunOne(const NodeStep& step, const ProgramHead& head, Bytes&& call) {
  const bool is_first_try = head.may_wait() && head.since == 0 && head.ticket.node == head.from;
  if (is_first_try && call.size() <= CommandRun::kMostCommandBytes) {
    auto source = std::make_shared<const std::string>(call.view());
    const uint64_t list = GroupOfSlot(*context_, head.slot, context_->self());
    spare_.Clear();
    if (ReadPop(head, *source, &spare_) && Locate(&spare_, list) &&
        spare_.commands[0].at.slot == head.slot && HasWork(spare_))
      return Add(step, {head, std::move(source), step.now.mono_us}, list,
                 std::exchange(spare_, {}));
  }
  home_->Run(step, head, std::move(call));
}

bool BatchHome::ReadPop(const ProgramHead& head, std::string_view call, CommandRun* run) const {
  const NodeId self = context_->self();
  if (head.passed != 0 || head.when_full || context_->ring->in_motion() ||
      (head.placement != 0 && head.placement != context_->placement()) ||
      context_->homes.Of(head.slot) != self || !context_->Replicates(head.slot, self))
    return false;
  ProgramCall pop;
  if (!DecodeCall(call, &pop) || pop.commands.size() != 1 || pop.transaction || pop.no_touch ||
      pop.imports || !pop.watched.empty() || !PopsOrWaits(*pop.commands[0].row))
    return false;
  const ProgramCall::Command& first = pop.commands[0];
  run->words.assign(first.words.begin(), first.words.end());
  run->commands.push_back(
      {.row = first.row,
       .at = {},
       .db = first.db,
       .words = static_cast<uint32_t>(first.words.size()),
       .keys = KeysOf(*first.row, run->words),
       .resp = pop.resp,
       .flags = static_cast<uint8_t>(pop.wants_events ? CommandRun::kWantsEvents : 0)});
  bool is_sound = run->commands[0].keys.count != 0;
  pop.ForEachKey([&](const KeyName& key) { is_sound = is_sound && MayName(key.db, key.bytes); });
  return is_sound;
}

// A pop that finds nothing makes the commands behind it leave the round.
bool BatchHome::HasWork(const CommandRun& run) const {
  const CommandRun::Command& pop = run.commands[0];
  Replica& replica = context_->replica;
  // The second key of a move is its destination.
  const bool moves = pop.row->keys[1].first != 0;
  bool has_work = false;
  run.ForEachKey(pop, [&](std::string_view key) {
    if (has_work || (moves && key != run.KeyOf(pop))) return;
    const Position place = context_->Locate(pop.db, key).position;
    if (replica.IsCold(place, Reach::kAll)) return;
    auto found = replica.Look(place);
    has_work = found && *found && (*found)->record.Head() && (*found)->record.Head()->has_value;
  });
  return has_work;
}

void BatchHome::Add(const NodeStep& step, Batched::Part part_of_run, uint64_t list,
                    CommandRun run) {
  const ProgramHead head = part_of_run.head;
  const auto source = part_of_run.source;
  Operation* const op = RoundFor(step, head, list);
  Batched& batched = RoundOf(*op).batched;
  const auto part = static_cast<uint32_t>(batched.parts.size());
  batched.parts.push_back(std::move(part_of_run));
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
    home_->Run(step, own, head.may_wait() ? Bytes(*source) : CallOf(run, run.commands[index]));
  }
  spare_ = std::move(run);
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
      const uint16_t slot = command.at.slot;
      if (GroupOfSlot(*context_, slot, context_->self()) != list || context_->ring->Moves(slot))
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
