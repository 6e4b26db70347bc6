#include "cluster/programs/in_place/runner.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/messages/written.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/pubsub/expired_events.h"
#include "commands/programs.h"
#include "storage/collection/edit.h"
#include "storage/collection/liveness.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

constexpr size_t kMostGroupKeys = 16;

// Such commands can share a group: none uses another key, or shows a key's uses or stored form.
[[gnu::always_inline]] inline bool IsSimple(const CommandRun& run,
                                            const CommandRun::Command& command) {
  const auto is_special = [](const CommandRow& row, CommandRun::Words) {
    return (row.flags & (kRunsScript | kPeeks)) != 0 || HasReach(row.name);
  };
  return command.keys.count == 1 && !command.Has(CommandRun::kNoTouch) &&
         !(command.queued == 0 ? is_special(*command.row, {}) : run.AnyPart(command, is_special));
}

// ExpiredAt of the stored object.
[[gnu::noinline]] int64_t ExpiredAtOf(Workspace::Entry* entry) {
  if (entry->cell != nullptr && (!entry->cell->has_value() || entry->cell->LiveAt(entry->view)))
    return 0;
  entry->Inflate();
  return ExpiredAt(entry->object, entry->view);
}

// A script that gives up runs again in a round, so its work here is lost.
uint64_t WorkOf(const ProgramCall& call, const ProgramSettings& settings) {
  constexpr uint64_t kShareOfScripts = 4;
  const bool may_be_long = call.transaction || (call.commands[0].row->flags & kRunsScript) != 0;
  return may_be_long ? settings.inline_work / kShareOfScripts : settings.inline_work;
}

Events NewEvents(NodeContext* context, const Workspace::Entry& entry, uint64_t mark,
                 int64_t wall_ms, uint64_t time) {
  return {.next = context->replica.FirstDot(entry.object, mark, wall_ms),
          .time = time,
          .operation = context->NewOperation(),
          .notes_removals = context->replica.NotesRemovals(entry.key.db)};
}

bool HasEvents(const Workspace::Entry& entry) { return entry.events && !entry.events->empty(); }

// Deleting a key that has never been there leaves nothing.
bool NeedsStoring(const Workspace::Entry& entry, const VersionHead& head) {
  return HasEvents(entry) ||
         (entry.changed && (!entry.versions.empty() || entry.had_value || head.hash != 0));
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
  size_t ran = 0;
  for (bool goes_on = true;
       goes_on && ran < run.commands.size() && !context_->replica.Refuses(true);) {
    goes_on = IsSimple(run, run.commands[ran]) ? RunGroup(run, &ran) : RunOther(run, &ran);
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
    if (number == count) {
      if (count == kMostGroupKeys || !Take(key, index)) return;
      lows[number] = key.position.low;
    } else if (KeyName(workspace_.entries()[number].key) == KeyName(key.db, key.bytes)) {
      UseAgain(key, number);
    } else {
      return;
    }
    group_.push_back(static_cast<uint8_t>(number));
  }
}

// These two count the commands that they run, and return whether more may follow.
[[gnu::flatten, gnu::noinline]] bool Runner::RunGroup(const CommandRun& run, size_t* ran) {
  StoreAll();
  TakeGroup(run, *ran);
  const uint64_t work = context_->options.programs.inline_work;
  for (size_t i = 0; i < group_.size(); ++i) {
    if (i % BlockList::kMostLookedAhead == 0) LookAtElements(run, *ran, i);
    const CommandRun::Command& command = run.commands[*ran];
    FillCall(run, command, &call_);
    slot_ = command.at.slot;
    first_key_ = group_[i];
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
  if (!is_script || kept_slot_ != slot_ || workspace_.entries().size() > kMostGroupKeys) StoreAll();
  if (is_script) kept_slot_ = slot_;
  const KeyRef key{command.at, command.db, run.KeyOf(command)};
  const Workspace::Entry* const kept = workspace_.FindAdded({key.db, key.bytes});
  first_key_ = kept != nullptr ? kept->number : workspace_.entries().size();
  if (kept != nullptr) UseAgain(key, kept->number);
  if (kept == nullptr && !Take(key, *ran)) return false;
  if (!RunCall(call_, WorkOf(call_, settings), step_->now.wall_ms)) return false;
  ++*ran;
  return host_->OnRan(&outcome_);
}

Ran Runner::RunOne(const NodeStep& step, const ProgramCall& call, uint16_t slot, RunHost* host) {
  Begin(step, host);
  slot_ = slot;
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

[[gnu::flatten, gnu::noinline]] const ProgramOutcome* Runner::Read(
    const Now& now, const CommandRun& run, const CommandRun::Command& command,
    std::string_view object) {
  if (taken_.empty()) taken_.emplace_back();
  Cell& cell = taken_.front().cell;
  const bool is_cell = !object.empty() && cell.Read(object);
  const View view = context_->ViewOf(command.db, now);
  // The most common read needs no program. An MGET here has one key.
  if (is_cell && command.way == CommandRun::Way::kGet && cell.LiveAt(view.ForClients())) {
    outcome_.Clear();
    outcome_.hits = 1;
    ReplyWriter reply(&outcome_.reply, command.resp);
    if (command.row->name == "mget") reply.Array(1);
    reply.Bulk(cell.value());
    return &outcome_;
  }
  host_ = nullptr;
  FillCall(run, command, &call_);
  Workspace::Entry& entry = workspace_.Add({command.db, run.KeyOf(command)}, view);
  workspace_.Expect(&entry, {command.db, run.KeyOf(command)});
  bool has_run = true;
  if (is_cell) {
    entry.cell = &cell;
  } else if (!object.empty()) {
    has_run = DecodeIntactObject(object, &entry.object) && IsUnited(entry.object);
  }
  has_run = has_run && !(context_->expired_events.AreWanted() && ExpiredAtOf(&entry) != 0);
  workspace_.Seed(context_->random.Next());
  has_run = has_run && RunCall(call_, context_->options.programs.inline_work, now.wall_ms);
  workspace_.Clear();
  return has_run && !outcome_.changed && outcome_.events.empty() ? &outcome_ : nullptr;
}

void Runner::CountSiblings(StatusCounters* counters) {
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
  if (is_taken && (is_late || context_->waits.IsLarge(taken.head.record_bytes) ||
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
  if (is_strict_) host_->OnTaken(taken.is_cell ? DueOf(taken.cell) : DueOf(entry.object));
  if (context_->expired_events.AreWanted()) AnnounceIfExpired(&entry);
  entry.use = replica.Use(key, peeks_);
  if (!IsUnited(entry.object)) entry.Unite();
  return true;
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

Events Runner::FirstEvents(const Workspace::Entry& entry) {
  // Read drops whatever a command writes.
  if (host_ == nullptr)
    return {.next = {Workspace::kNobody, 1}, .time = entry.object.LatestTime() + 1};
  Taken& taken = taken_[entry.number];
  Events events = NewEvents(context_, entry, taken.mark, step_->now.wall_ms, Time());
  // If only keys with an expiry may be evicted, the replicas may need the whole collection.
  const bool may_edit = writes_ == nullptr || context_->replica.evicts() != Evicts::kExpiring;
  if (may_edit && taken.journal.Begin(entry.object, events.next)) events.journal = &taken.journal;
  return events;
}

[[gnu::flatten, gnu::noinline]] void Runner::StoreAll() {
  if (workspace_.entries().empty() && !workspace_.misses()) return kept_slot_.reset();
  for (Workspace::Entry& entry : workspace_.entries()) {
    Taken& taken = taken_[entry.number];
    const KeyRef key{taken.position, entry.key.db, entry.key.bytes};
    if (burial_ != Burial::kNone) BuryIfAbsent(taken.head, &entry);
    const std::optional<uint64_t> sequence = Store(key, &entry, &taken);
    after_ = std::max(after_, sequence.value_or(0));
    if (sequence && context_->replica.is_cache() && write_host_ != nullptr)
      write_host_->OnWrite(key, time_);
    for (; taken.later_uses > 0; --taken.later_uses) context_->replica.Touch(key);
    taken.journal.Reset(false, false);
  }
  workspace_.Clear();
  if (taken_.size() > kMostGroupKeys) taken_.resize(kMostGroupKeys);
  latest_ = time_ = 0;
  kept_slot_.reset();
}

[[gnu::noinline]] void Runner::BuryIfAbsent(const VersionHead& head,
                                            Workspace::Entry* entry) const {
  const bool is_absent =
      burial_ == Burial::kDead ? entry->type() == KeyType::kNone : head.hash == 0;
  if (is_absent && !HasEvents(*entry) && context_->replica.Caches(entry->key.db))
    entry->changed = entry->had_value = true;
}

// Returns the sequence of the write, if there is one.
std::optional<uint64_t> Runner::Store(const KeyRef& key, Workspace::Entry* entry, Taken* taken) {
  if (!NeedsStoring(*entry, taken->head)) {
    if (taken->is_lent()) context_->replica.GiveBack(key, taken, &entry->object, false);
    return std::nullopt;
  }
  if (entry->events) taken->mark = entry->events->next.actor.birth;
  if (!entry->changed && entry->events->Journals()) return StoreJournal(key, entry, taken);
  Replica& replica = context_->replica;
  Versions& versions = entry->versions;
  const bool is_small = versions.empty() ||
                        (versions.size() == 1 && versions[0].bytes.size() <= Cell::kMostValueBytes);
  if (taken->is_cell && !HasEvents(*entry) && is_small && replica.WritesInPlace(key)) {
    const CellWrite write{context_->NewOperation(), Time(),
                          versions.empty() ? nullptr : versions.data()};
    const StoredBytes stored = replica.Overwrite(key, taken, write, step_->now.wall_ms);
    if (writes_ != nullptr) AppendWritten({key.db, key.bytes}, stored.object, writes_->tail());
    return stored.sequence;
  }
  entry->Inflate();
  replica.GiveBack(key, taken, &entry->object, true);
  return StoreObject(key, taken->head, taken->mark, Time(), entry);
}

// Takes the entry's object away.
[[gnu::noinline]] uint64_t Runner::StoreObject(const KeyRef& key, const VersionHead& head,
                                               uint64_t mark, uint64_t time,
                                               Workspace::Entry* entry) {
  LocalWrites& local = context_->local_writes;
  if (!entry->changed) {
    if (entry->ShowsDots()) entry->Disunite();
    if (writes_ != nullptr) {
      const std::string stand_in = write_host_->StandIn(key, &*entry->events, entry->object);
      AppendWritten(entry->key, entry->events->delta, stand_in, writes_);
    }
    return local.Rewrite(key, {head, std::move(entry->object), mark}, step_->now);
  }
  if (is_strict_ && entry->versions.size() > 1) entry->versions.resize(1);
  const Minted minted =
      local.Overwrite(key, {head, std::move(entry->object), mark},
                      {context_->NewOperation(), time, std::move(entry->versions)}, step_->now);
  if (writes_ != nullptr) AppendWritten(entry->key, minted.delta, minted.encoded, writes_);
  return minted.sequence;
}

[[gnu::noinline]] uint64_t Runner::StoreJournal(const KeyRef& key, Workspace::Entry* entry,
                                                Taken* taken) {
  const uint64_t hash = VersionHash(key.position, entry->object);
  if (writes_ != nullptr) {
    const Events& events = *entry->events;
    const DotRun dots{events.next.actor, taken->journal.first().counter, events.next.counter - 1};
    AppendWrittenBy({key.db, key.bytes}, writes_->tail(), [&](std::string* out) {
      Edit::Encode({taken->head.hash, hash, events.time, dots}, taken->journal, out);
    });
  }
  return context_->replica.StoreEdited(key, taken, &entry->object, hash);
}

// --- on copies ---

void Runner::Equip(NodeContext* context, std::shared_ptr<const Copies> copies,
                   Workspace::Loader load_late, Workspace* workspace) {
  workspace->set_loader(std::move(load_late));
  workspace->set_minter([context, all = std::move(copies)](const Workspace::Entry& entry) {
    return NewEvents(context, entry, all->sources[entry.number].mark, all->wall_ms,
                     all->time_of(entry));
  });
}

void Runner::Unequip(Workspace* workspace) {
  workspace->set_minter(nullptr);
  workspace->set_loader(nullptr);
  workspace->set_key_source(nullptr);
}

uint64_t Runner::StoreCopies(const NodeStep& step, const Copies& copies, Workspace* workspace,
                             WriteHost* host) {
  CHECK(workspace->entries().size() <= copies.sources.size());
  BeginWrites(step, host);
  workspace->Detach();
  uint64_t after = 0;
  for (Workspace::Entry& entry : workspace->entries()) {
    const Copies::Source& source = copies.sources[entry.number];
    if (burial_ != Burial::kNone) BuryIfAbsent(source.head, &entry);
    if (!NeedsStoring(entry, source.head)) continue;
    const KeyRef key{source.position, entry.key.db, entry.key.bytes, copies.hint_for};
    const uint64_t time = entry.changed ? copies.time_of(entry) : entry.events->time;
    // NOLINTNEXTLINE(clang-analyzer-core.NullDereference): the condition rules that out
    const uint64_t mark = entry.events ? entry.events->next.actor.birth : source.mark;
    host->OnWrite(key, time);
    after = std::max(after, StoreObject(key, source.head, mark, time, &entry));
  }
  return after;
}

}  // namespace cartwheel
