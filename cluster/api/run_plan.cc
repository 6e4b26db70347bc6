#include "cluster/api/run_plan.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <numeric>
#include <utility>

#include "base/check.h"
#include "base/feature.h"
#include "base/hash.h"
#include "cluster/api/write_kind.h"

namespace cartwheel {
namespace {

bool IsCompound(const CommandRun::Command& command) {
  return command.RunsScript() || command.Has(CommandRun::kTransaction);
}

WriteKind KindOf(const CommandRun::Command& command) {
  return WriteKindOf(*command.row, command.Has(CommandRun::kTransaction));
}

// A script or transaction may wait at its home, so a quorum read of its slot could overtake it, or
// be overtaken. This splits each wave between two such reads.
void SeparateReads(std::span<const CommandRun::Command> commands, std::span<RunPlan::Step> steps) {
  const auto is_free = [](const CommandRun::Command& command) {
    return command.only_reads && !command.Has(CommandRun::kKeepsOrder);
  };
  uint16_t splits = 0;
  for (size_t i = 0, begin = 0; i < steps.size(); ++i) {
    if (steps[i].wave + splits != steps[begin].wave) begin = i;
    const auto races = [&](const CommandRun::Command& earlier) {
      return is_free(earlier) && earlier.at.slot == commands[i].at.slot &&
             IsCompound(earlier) != IsCompound(commands[i]);
    };
    if (is_free(commands[i]) && std::ranges::any_of(commands.subspan(begin, i - begin), races)) {
      ++splits;
      begin = i;
    }
    steps[i].wave += splits;
  }
}

}  // namespace

void RunPlan::Make(const Setting& setting, CommandRun* run) {
  setting_ = setting;
  run_ = run;
  steps_.clear();
  sent_ = 0;
  size_t reads = 0;
  size_t compound_reads = 0;
  size_t at_home = 0;
  uint8_t kinds = 0;
  bool kinds_wait = setting.first_waiting != SIZE_MAX;
  for (const CommandRun::Command& command : run->commands) {
    if (!command.only_reads) {
      at_home += command.GoesHome() ? 1 : 0;
      const WriteKind kind = KindOf(command);
      kinds_wait = kinds_wait || WaitsBehind(kind, kinds);
      kinds |= BitOf(kind);
      continue;
    }
    ++reads;
    compound_reads += IsCompound(command) ? 1 : 0;
  }
  const size_t count = run->commands.size();
  if (setting.place != RunPlace::kInLane) {
    notes_.clear();
    if (count > 1 && reads < count && at_home < count) PlanSlots();
    if (kinds_wait) PlanKinds();
    if (std::ranges::any_of(notes_, [](const Note& note) { return note.wave > 0; })) ListSteps();
    if (compound_reads == 0 || compound_reads == reads) return;
    if (steps_.empty()) {
      notes_.assign(count, {});
      ListSteps();
    }
    SeparateReads(commands_, steps_);
  } else if (reads > 0) {
    for (CommandRun::Command& command : run->commands) {
      if (command.only_reads) command.flags |= CommandRun::kMayRepeat;
    }
    if (reads < count) PlanLane();
  }
}

SentRun RunPlan::NextWave(uint64_t id) {
  CHECK(HasNextWave());
  const size_t first = std::exchange(sent_, size());
  if (steps_.empty()) return {id, run_};
  for (sent_ = first; sent_ < size() && steps_[sent_].wave == steps_[first].wave;) ++sent_;
  return {id + first, run_, std::span(commands_).subspan(first, sent_ - first)};
}

SentRun RunPlan::NextPartOfWave(uint64_t id) {
  SentRun wave = NextWave(id);
  if (steps_.empty()) return wave;  // the only wave leaves as soon as it is planned
  const auto several = std::ranges::find_if(
      wave.commands, [](const CommandRun::Command& command) { return command.keys.count > 1; });
  const auto count = std::max<size_t>(several - wave.commands.begin(), 1);
  sent_ -= wave.commands.size() - count;
  wave.commands = wave.commands.first(count);
  return wave;
}

bool RunPlan::MayUseSpare(size_t command, absl::FunctionRef<bool(size_t)> has_failed) const {
  const std::vector<CommandRun::Command>& all = run_->commands;
  CHECK(all[command].Has(CommandRun::kKeepsOrder));
  for (size_t other = 0; other < command; ++other) {
    const bool is_beside =
        all[other].at.slot == all[command].at.slot && notes_[other].wave == notes_[command].wave;
    if (is_beside && Conflict(other, command) && !has_failed(other)) return false;
  }
  return true;
}

void RunPlan::NoteKeys(Indexes commands) {
  for (const size_t index : commands) {
    const CommandRun::Command& command = run_->commands[index];
    Note& note = notes_[index];
    note.first_hash = static_cast<uint32_t>(hashes_.size());
    // A script may use any key of its slot.
    if (command.RunsScript()) {
      note.mask = UINT64_MAX;
      continue;
    }
    run_->ForEachKey(command, [&](std::string_view key) {
      note.mask |= uint64_t{1} << hashes_.emplace_back(Hash64(key)) % 64;
      ++note.hashes;
    });
  }
}

// Both are of one slot.
bool RunPlan::Conflict(size_t one, size_t other) const {
  const Note& first = notes_[one];
  const Note& second = notes_[other];
  if ((first.mask & second.mask) == 0) return false;
  if (first.hashes == 0 || second.hashes == 0) return true;
  const auto own = std::span(hashes_).subspan(first.first_hash, first.hashes);
  const auto others = std::span(hashes_).subspan(second.first_hash, second.hashes);
  return std::ranges::find_first_of(own, others) != own.end();
}

// Marks the writes, and each read that shares a key with a marked command before it in the range.
template <typename Iterator>
// NOLINTNEXTLINE(performance-unnecessary-value-param): an iterator is one pointer
void RunPlan::MarkDependents(Iterator begin, Iterator end, bool Note::*mark) {
  uint64_t marked = 0;
  for (Iterator at = begin; at != end; ++at) {
    Note& note = notes_[*at];
    const auto binds = [&](size_t other) { return notes_[other].*mark && Conflict(other, *at); };
    note.*mark = !Reads(*at) || ((marked & note.mask) != 0 && std::any_of(begin, at, binds));
    if (note.*mark) marked |= note.mask;
  }
}

// A lane keeps the order by itself. A new home needs only the replies of reads before writes.
void RunPlan::PlanLane() {
  notes_.assign(run_->commands.size(), {});
  hashes_.clear();
  indexes_.resize(notes_.size());
  std::iota(indexes_.begin(), indexes_.end(), 0);
  NoteKeys(indexes_);
  MarkDependents(indexes_.rbegin(), indexes_.rend(), &Note::precedes_write);
  for (const size_t index : indexes_) {
    if (notes_[index].precedes_write) run_->commands[index].flags &= ~CommandRun::kMayRepeat;
  }
}

void RunPlan::PlanSlots() {
  const std::vector<CommandRun::Command>& all = run_->commands;
  // Most commands have their slots to themselves. This filter finds the others, and a few more.
  constexpr size_t kBits = 2048;
  std::bitset<kBits> used;
  std::bitset<kBits> shared;
  std::bitset<kBits> written;
  for (const CommandRun::Command& command : all) {
    const size_t bit = command.at.slot % kBits;
    (used[bit] ? shared : used)[bit] = true;
    if (!command.only_reads) written[bit] = true;
  }
  indexes_.clear();
  for (size_t index = 0; index < all.size(); ++index) {
    const size_t bit = all[index].at.slot % kBits;
    if (shared[bit] && written[bit]) indexes_.push_back(static_cast<uint16_t>(index));
  }
  if (indexes_.empty()) return;
  notes_.assign(all.size(), {});
  hashes_.clear();
  const auto slot_of = [&all](size_t index) -> size_t { return all[index].at.slot; };
  std::ranges::sort(indexes_, {}, [&](size_t index) { return slot_of(index) << 16 | index; });
  for (size_t begin = 0, end = 0; begin < indexes_.size(); begin = end) {
    while (end < indexes_.size() && slot_of(indexes_[end]) == slot_of(indexes_[begin])) ++end;
    PlanSlot(Indexes(indexes_).subspan(begin, end - begin));
  }
}

// A write that must wait takes the later commands of its slot along.
void RunPlan::PlanKinds() {
  // Of the writes of one kind: the wave behind them, and behind those outside the slot of the last.
  struct Behind {
    int all = 0;
    int slot = -1;
    int others = 0;
  };
  const std::vector<CommandRun::Command>& all = run_->commands;
  notes_.resize(all.size());
  // A spare must not share a wave with the writes that its read follows.
  const bool has_spares = std::ranges::any_of(
      all, [](const CommandRun::Command& one) { return one.Has(CommandRun::kKeepsOrder); });
  std::array<Behind, kWriteKinds> behind;
  absl::InlinedVector<std::pair<uint16_t, int>, CommandRun::kMostCommands> delays;  // by slot
  for (size_t index = 0; index < all.size(); ++index) {
    const CommandRun::Command& command = all[index];
    const uint16_t slot = command.at.slot;
    auto delay = std::ranges::find(delays, slot, &std::pair<uint16_t, int>::first);
    int wave = notes_[index].wave + (delay != delays.end() ? delay->second : 0);
    const size_t kind = std::to_underlying(KindOf(command));
    int needed = kind != 0 && !command.only_reads && index >= setting_.first_waiting ? 1 : 0;
    for (size_t other = 0; kind != 0 && !command.only_reads && other < kWriteKinds; ++other) {
      if (other == kind) continue;
      needed =
          std::max(needed, behind[other].slot == slot ? behind[other].others : behind[other].all);
    }
    if (needed > wave) {
      wave = std::max(needed, has_spares ? wave + 2 : 0);
      if (delay == delays.end()) delay = delays.insert(delay, {slot, 0});
      delay->second = wave - notes_[index].wave;
    }
    notes_[index].wave = static_cast<uint16_t>(wave);
    if (command.only_reads) continue;
    // An MSET or DEL may have keys in other slots, too.
    const int own = command.keys.count == 1 || command.GoesHome() ? slot : -1;
    Behind& of_kind = behind[kind];
    if (own == of_kind.slot && own != -1) {
      of_kind.all = std::max(of_kind.all, wave + 1);
    } else if (wave + 1 > of_kind.all) {
      of_kind = {wave + 1, own, of_kind.all};
    } else {
      of_kind.others = std::max(of_kind.others, wave + 1);
    }
  }
}

// A plain SET or DEL survives the death of any one node, but needs a wave for itself. So it goes to
// the home if it follows another write directly, unless that saves no wave.
void RunPlan::SendChainedWritesHome(Indexes slot) {
  using Way = CommandRun::Way;
  for (size_t i = 1; i < slot.size(); ++i) {
    if (Reads(slot[i]) || GoesHome(slot[i]) || Reads(slot[i - 1])) continue;
    const bool is_last = slot[i] + 1U == run_->commands.size() && !setting_.is_followed;
    if (is_last && !GoesHome(slot[i - 1])) continue;
    Way& way = run_->commands[slot[i]].way;
    way = way == Way::kPut ? Way::kPutAtHome : Way::kProgram;
  }
}

// Adds the next writes that can share a wave to group_, with the reads around them. Returns how
// many commands it has added.
size_t RunPlan::FillGroup(Indexes rest) {
  bool has_write = false;
  bool is_closed = false;
  size_t count = 0;
  for (const uint16_t index : rest) {
    if (!Reads(index)) {
      if (is_closed || (has_write && !GoesHome(index))) break;
      has_write = true;
      is_closed = !GoesHome(index);
    }
    group_.push_back(index);
    ++count;
  }
  return count;
}

void RunPlan::PlanSlot(Indexes slot) {
  SendChainedWritesHome(slot);
  if (std::ranges::any_of(slot, [this](size_t index) { return Reads(index); })) NoteKeys(slot);
  group_.clear();
  for (uint16_t first = 0; !slot.empty() || !group_.empty();) {
    slot = slot.subspan(FillGroup(slot));
    MarkDependents(group_.begin(), group_.end(), &Note::follows_write);
    MarkDependents(group_.rbegin(), group_.rend(), &Note::precedes_write);
    const bool reads_lead = std::ranges::any_of(
        group_, [this](size_t index) { return Reads(index) && notes_[index].precedes_write; });
    const uint16_t of_writes = first + (reads_lead ? 1 : 0);
    // A read that only follows the writes stays, and leads the next group.
    std::erase_if(group_, [&](uint16_t index) {
      Note& note = notes_[index];
      if (note.follows_write && !note.precedes_write) return false;
      note.wave = note.follows_write ? of_writes : first;
      if (note.follows_write && Reads(index))
        run_->commands[index].flags |= CommandRun::kKeepsOrder;
      return true;
    });
    first = of_writes + 1;
  }
}

void RunPlan::ListSteps() {
  commands_.clear();
  const uint16_t last = std::ranges::max_element(notes_, {}, &Note::wave)->wave;
  for (uint16_t wave = 0; wave <= last; ++wave) {
    for (size_t index = 0; index < notes_.size(); ++index) {
      const CommandRun::Command& command = run_->commands[index];
      const bool keeps_order = command.Has(CommandRun::kKeepsOrder);
      const bool is_spare = keeps_order && notes_[index].wave == wave + 1;
      if (notes_[index].wave != wave && !is_spare) continue;
      if (!is_spare) notes_[index].step = static_cast<uint16_t>(steps_.size());
      steps_.push_back({static_cast<uint16_t>(index), wave, is_spare});
      CommandRun::Command& sent = commands_.emplace_back(command);
      if (is_spare) sent.flags &= ~(CommandRun::kKeepsOrder | CommandRun::kWantsEvents);
      if (keeps_order && !is_spare) sent.way = CommandRun::Way::kProgram;
    }
  }
}

}  // namespace cartwheel
