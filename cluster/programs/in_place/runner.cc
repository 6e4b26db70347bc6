#include "cluster/programs/in_place/runner.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/pubsub/expired_events.h"
#include "commands/programs.h"
#include "storage/collection/liveness.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// A run whose keys stay unstored ends at this size.
constexpr size_t kMostUnstoredBytes = 2 << 20;

// Such commands can share a group: none uses another key, or shows a key's uses or stored form.
[[gnu::always_inline]] inline bool IsSimple(const CommandRun& run,
                                            const CommandRun::Command& command) {
  const auto is_special = [](const CommandRow& row, CommandRun::Words) {
    return (row.flags & (kRunsScript | kPeeks)) != 0 || HasReach(row.name);
  };
  return command.keys.count == 1 && !command.Has(CommandRun::kNoTouch) &&
         !(command.queued == 0 ? is_special(*command.row, {}) : run.AnyPart(command, is_special));
}

// A script that gives up runs again in a round, so its work here is lost.
uint64_t WorkOf(const ProgramCall& call, const ProgramSettings& settings) {
  constexpr uint64_t kShareOfScripts = 4;
  const bool may_be_long = call.transaction || (call.commands[0].row->flags & kRunsScript) != 0;
  return may_be_long ? settings.inline_work / kShareOfScripts : settings.inline_work;
}

}  // namespace

Runner::Runner(NodeContext* context, bool is_strict) : context_(context), is_strict_(is_strict) {
  call_.commands.emplace_back();
  workspace_.set_minter([this](const Workspace::Entry& entry) { return FirstEvents(entry); });
  workspace_.set_loader([this](const KeyName& name) { return TakeLate(name); });
}

void Runner::BeginWrites(const NodeStep& step, WriteHost* host) {
  step_ = &step;
  write_host_ = host;
  writes_ = host != nullptr ? host->writes() : nullptr;
  unstored_ = host != nullptr ? host->unstored() : nullptr;
  unstored_bytes_ = 0;
  if (unstored_ != nullptr) taken_lows_.reset();
  burial_ = host != nullptr ? host->burial() : Burial::kNone;
}

void Runner::Begin(const NodeStep& step, RunHost* host) {
  BeginWrites(step, host->write_host());
  host_ = host;
  after_ = 0;
  workspace_.Seed(context_->random.Next());
  workspace_.set_chunks_from(context_->options.chunks_from_bytes);
}

Ran Runner::RunAll(const NodeStep& step, const CommandRun& run, RunHost* host) {
  Begin(step, host);
  reads_cells_ = !is_strict_ && writes_ == nullptr && !context_->expired_events.AreWanted();
  size_t ran = 0;
  for (bool goes_on = true;
       goes_on && ran < run.commands.size() && !context_->replica.Refuses(true);) {
    goes_on = IsSimple(run, run.commands[ran]) ? RunGroup(run, &ran) : RunOther(run, &ran);
    goes_on = goes_on && unstored_bytes_ < kMostUnstoredBytes;
  }
  StoreAll();
  return {ran, after_};
}

// Takes the keys of the next simple commands, as far as that works.
[[gnu::noinline]] void Runner::TakeGroup(const CommandRun& run, size_t first) {
  std::array<uint64_t, kMostGroupKeys> lows;  // of the taken keys' positions
  LookAhead(std::span(run.commands).subspan(first));
  peeks_ = false;
  group_.clear();
  for (size_t index = first; index < run.commands.size() && IsSimple(run, run.commands[index]);
       ++index) {
    const CommandRun::Command& command = run.commands[index];
    const KeyRef key{command.at, command.db, run.KeyOf(command)};
    const size_t count = workspace_.entries().size();
    size_t number = 0;
    while (number < count && lows[number] != key.position.low) ++number;
    if (number == count && MayReadCells(command)) {
      if (group_.size() >= kMostGroupKeys) return;
      number = kNoEntry;
    } else if (number == count) {
      if (count == kMostGroupKeys || !Take(key, index)) return;
      lows[number] = key.position.low;
    } else if (KeyName(workspace_.entries()[number].key) == KeyName(key.db, key.bytes)) {
      UseAgain(key, number);
    } else {
      return;
    }
    group_.push_back(static_cast<uint32_t>(number));
  }
}

// The same while the earlier keys stay.
[[gnu::noinline]] void Runner::TakeMore(const CommandRun& run, size_t first) {
  LookAhead(std::span(run.commands).subspan(first));
  peeks_ = false;
  group_.clear();
  const size_t end = std::min(run.commands.size(), first + kMostGroupKeys);
  for (size_t index = first; index < end && IsSimple(run, run.commands[index]); ++index) {
    const CommandRun::Command& command = run.commands[index];
    const KeyRef key{command.at, command.db, run.KeyOf(command)};
    const Workspace::Entry* const kept =
        MayBeTaken(key.position) ? workspace_.FindAdded({key.db, key.bytes}) : nullptr;
    if (kept != nullptr) UseAgain(key, kept->number);
    if (kept == nullptr && !Take(key, index)) return;
    group_.push_back(
        static_cast<uint32_t>((kept != nullptr ? *kept : workspace_.entries().back()).number));
  }
}

// These two count the commands that they run, and return whether more may follow.
[[gnu::flatten, gnu::noinline]] bool Runner::RunGroup(const CommandRun& run, size_t* ran) {
  if (unstored_ == nullptr) StoreAll();
  unstored_ == nullptr ? TakeGroup(run, *ran) : TakeMore(run, *ran);
  const uint64_t work = context_->options.programs.inline_work;
  for (size_t i = 0; i < group_.size(); ++i) {
    if (i % BlockList::kMostLookedAhead == 0) LookAtElements(run, *ran, i);
    const CommandRun::Command& command = run.commands[*ran];
    first_key_ = group_[i];
    if (first_key_ == kNoEntry && ReadCells(run, command)) {
      ++*ran;
      if (!host_->OnRan(&outcome_)) return false;
      continue;
    }
    if (first_key_ == kNoEntry && !TakeFirstKey(run, *ran)) return false;
    FillCall(run, command, &call_);
    slot_ = command.at.slot;
    workspace_.Expect(&workspace_.entries()[first_key_], {command.db, run.KeyOf(command)});
    if (!RunCall(call_, work, step_->now.wall_ms)) return false;
    ++*ran;
    if (!host_->OnRan(&outcome_)) return false;
  }
  return !group_.empty();
}

// Most commands on one element name it in their third word. ZADD names it last.
[[gnu::noinline]] void Runner::LookAtElements(const CommandRun& run, size_t first,
                                              size_t in_group) const {
  if (group_[in_group] == kNoEntry) return;
  const Boxed<Elements>& elements = workspace_.entries()[group_[in_group]].object.elements;
  const BlockList* const blocks = elements ? elements->FindScattered() : nullptr;
  if (blocks == nullptr) return;
  const bool has_scores = elements->Find(ElementKind::kSortedSet) != nullptr;
  std::array<uint64_t, BlockList::kMostLookedAhead> orders;
  size_t count = 0;
  for (size_t i = 0; i < orders.size() && in_group + i < group_.size(); ++i) {
    const auto words = run.WordsOf(run.commands[first + i]);
    if (group_[in_group + i] != group_[in_group] || words.size() < 3) continue;
    orders[count++] = KeyOf(ElementKind::kHash, has_scores ? words.back() : words[2]).order;
  }
  if (count > 1) blocks->LookAhead(std::span(orders).first(count));
}

bool Runner::RunOther(const CommandRun& run, size_t* ran) {
  const CommandRun::Command& command = run.commands[*ran];
  if (MayReadCells(command)) {
    StoreAll();
    if (ReadCells(run, command)) {
      ++*ran;
      return host_->OnRan(&outcome_);
    }
  }
  const ProgramSettings& settings = context_->options.programs;
  FillCall(run, command, &call_);
  slot_ = command.at.slot;
  peeks_ = Peeks(call_);
  if ((call_.transaction || HasReach(command.row->name)) &&
      ReachOf(call_, settings) >= kLargeObjectBytes)
    return false;
  if (command.keys.count > 1 && !call_.transaction &&
      !NeedsOneSlot(*command.row, run.WordsOf(command)))
    slot_.reset();
  if (command.keys.count > 1 && !MayUseAll(call_)) return false;
  // The scripts of a job queue use the same keys again and again.
  const bool is_script = (command.row->flags & kRunsScript) != 0;
  const bool keeps =
      is_script && kept_slot_ == slot_ && workspace_.entries().size() <= kMostGroupKeys;
  if (!keeps && unstored_ == nullptr) StoreAll();
  if (is_script) kept_slot_ = slot_;
  if (!TakeFirstKey(run, *ran) || !RunCall(call_, WorkOf(call_, settings), step_->now.wall_ms))
    return false;
  ++*ran;
  return host_->OnRan(&outcome_);
}

[[gnu::noinline]] bool Runner::TakeFirstKey(const CommandRun& run, size_t index) {
  const CommandRun::Command& command = run.commands[index];
  const KeyRef key{command.at, command.db, run.KeyOf(command)};
  const Workspace::Entry* const kept = workspace_.FindAdded({key.db, key.bytes});
  first_key_ = kept != nullptr ? kept->number : workspace_.entries().size();
  if (kept != nullptr) UseAgain(key, kept->number);
  return kept != nullptr || Take(key, index);
}

Ran Runner::RunOne(const NodeStep& step, const ProgramCall& call, uint16_t slot, RunHost* host) {
  Begin(step, host);
  slot_ = call.is_across ? std::nullopt : std::optional(slot);
  peeks_ = Peeks(call);
  const ProgramSettings& settings = context_->options.programs;
  bool has_run = !context_->replica.Refuses(true) && ReachOf(call, settings) < kLargeObjectBytes;
  // As in a round, a call counts as a use of all keys that it names.
  call.ForEachKey(
      [&](const KeyName& key) { has_run = has_run && workspace_.FindLazily(key) != nullptr; });
  has_run = has_run && RunCall(call, WorkOf(call, settings), step.now.wall_ms);
  if (has_run) host->OnRan(&outcome_);
  StoreAll();
  return {has_run ? 1U : 0U, after_};
}

void Runner::CountSiblings(StatusCounters* counters) {
  if (first_key_ == kNoEntry) return void(++counters->reads_by_siblings[0]);
  const Workspace::Entry& entry = workspace_.entries()[first_key_];
  const size_t shown = entry.cell != nullptr ? 1 : entry.object.siblings.size();
  if (shown > 0)
    ++counters->reads_by_siblings[std::min(shown, counters->reads_by_siblings.size()) - 1];
}

void Runner::LookAhead(std::span<const CommandRun::Command> commands) const {
  if (commands.size() == 1) return;
  std::array<Position, kMostGroupKeys> places;
  size_t count = 0;
  for (const CommandRun::Command& command :
       commands.first(std::min(commands.size(), kMostGroupKeys))) {
    if (count == 0 || places[count - 1].low != command.at.low) places[count++] = command.at;
  }
  context_->replica.LookAhead(std::span(places).first(count));
}

// A script may name many keys that it never uses.
[[gnu::noinline]] bool Runner::MayUseAll(const ProgramCall& call) {
  bool may = true;
  call.ForEachKey([&](const KeyName& name) {
    const KeyRef key{{context_->SlotOf(name), 0, 0}, name.db, name.bytes};
    may = may && slot_.value_or(key.position.slot) == key.position.slot && host_->MayUse(key);
  });
  return may;
}

bool Runner::RunCall(const ProgramCall& call, uint64_t work, int64_t wall_ms) {
  const ProgramSettings& settings = context_->options.programs;
  outcome_.Clear();
  PageReader reader(settings.pages, PageReader::IfCold::kInterrupt);
  const PageReader::Scope scope(&reader);
  WorkSum& turn = context_->work_sum;
  *workspace_.meter() = WorkMeter(turn.Allowed(work));
  const bool has_run = cartwheel::RunCall(call, settings, wall_ms, reader, &workspace_, &outcome_);
  turn.Add(workspace_.meter()->spent());
  if (unstored_ != nullptr && outcome_.changed) unstored_bytes_ += workspace_.WrittenBytes();
  return has_run;
}

[[gnu::flatten, gnu::noinline]] bool Runner::Take(const KeyRef& key,
                                                  std::optional<size_t> command) {
  Replica& replica = context_->replica;
  if (!host_->MayUse(key) || replica.IsCold(key.position, Reach::kAll)) return false;
  const size_t number = workspace_.entries().size();
  if (number == taken_.size()) taken_.emplace_back();
  Taken& taken = taken_[number];
  Workspace::Entry& entry =
      workspace_.Add({key.db, key.bytes}, context_->ViewOf(key.db, step_->now));
  bool is_taken = replica.Take(key, writes_ != nullptr, &taken, &entry.object);
  const uint64_t latest =
      std::max(taken.is_cell ? taken.cell.hybrid_time() : entry.object.LatestTime(),
               replica.FloorAt(key.position));
  // All writes of the taken keys have one time. It must be later than the versions that they
  // replace.
  const bool is_late = time_ != 0 && time_ <= latest;
  const bool is_unsettled = unstored_ != nullptr && !taken.is_cell &&
                            context_->AwaitsSecondVersion(entry.object, step_->now);
  if (is_taken && (is_late || is_unsettled || context_->waits.IsLarge(taken.head.record_bytes) ||
                   !host_->Trusts(key, command, taken.head))) {
    replica.GiveBack(key, &taken, &entry.object, false);
    is_taken = false;
  }
  if (!is_taken) {
    workspace_.RemoveLast();
    return false;
  }
  taken.position = key.position;
  latest_ = std::max(latest_, latest);
  after_ = std::max(after_, taken.head.sequence);
  if (taken.is_cell) entry.cell = &taken.cell;
  if (unstored_ != nullptr) {
    taken.is_cell ? unstored_->NoteBase(key, taken.head.hash, taken.cell)
                  : unstored_->NoteBase(key, taken.head.hash, entry.object.context);
    taken_lows_.set(key.position.low % kLowBits);
    unstored_bytes_ += taken.head.record_bytes;
  }
  if (is_strict_) host_->OnTaken(taken.is_cell ? DueOf(taken.cell) : DueOf(entry.object));
  if (context_->expired_events.AreWanted()) AnnounceIfExpired(&entry);
  entry.use = replica.Use(key, peeks_);
  if (!IsUnited(entry.object)) entry.Unite();
  return true;
}

[[gnu::noinline]] int64_t Runner::ExpiredAtOf(Workspace::Entry* entry) {
  if (entry->cell != nullptr && (!entry->cell->has_value() || entry->cell->LiveAt(entry->view)))
    return 0;
  entry->Inflate();
  return ExpiredAt(entry->object, entry->view);
}

[[gnu::noinline]] void Runner::AnnounceIfExpired(Workspace::Entry* entry) {
  const int64_t at_ms = ExpiredAtOf(entry);
  if (at_ms == 0) return;
  NodeList nodes = host_->Coordinators();
  if (nodes.empty()) nodes.push_back(context_->self());
  for (const NodeId node : nodes) context_->expired_events.OnMet(*step_, entry->key, at_ms, node);
}

bool Runner::TakeLate(const KeyName& name) {
  constexpr size_t kMostKeys = 4096;
  if (host_ == nullptr || workspace_.entries().size() >= kMostKeys || !MayName(name.db, name.bytes))
    return false;
  const KeyRef key = context_->Locate(name.db, name.bytes);
  const bool may_take = is_strict_ || !context_->replica.IsStrict(key.db);
  return may_take && slot_.value_or(key.position.slot) == key.position.slot &&
         Take(key, std::nullopt);
}

void Runner::UseAgain(const KeyRef& key, size_t number) {
  if (!context_->options.programs.in_memory) return;
  Taken& taken = taken_[number];
  taken.head.hash != 0 ? context_->replica.Touch(key) : void(++taken.later_uses);
}

uint64_t Runner::Time() {
  if (time_ == 0) time_ = context_->replica.TimeAbove(latest_, step_->now.wall_ms);
  return time_;
}

}  // namespace cartwheel
