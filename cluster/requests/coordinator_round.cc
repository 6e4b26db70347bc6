// Coordinator, one round: confirms the keys of its programs, runs them, and stores their writes on
// the replicas (docs/architecture.md, "Programs").
#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/requests/coordinator.h"
#include "cluster/requests/coordinator_slices.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

bool WroteSeveralKeys(Workspace* workspace) {
  if (workspace->CountTouched() < 2) return false;
  size_t keys = 0;
  workspace->ForEachWritten([&](const Workspace::Entry*) { ++keys; });
  return keys > 1;
}

Workspace::Room RoomIn(const NodeContext& context, uint16_t slot, uint8_t w) {
  const StorageEngine& engine = *context.replica.engine();
  if (!engine.Full() && !context.full_disks.LeaveTooFew(slot, w)) return Workspace::Room::kEnough;
  return engine.TakesNothing() ? Workspace::Room::kNone : Workspace::Room::kForRemovals;
}

// A script's log lines go to the log of the node that runs it.
void LogScripts(const Turn& turn, ProgramOutcome* outcome) {
  for (auto& [level, text] : std::exchange(outcome->logged, {})) {
    turn.effects->log.push_back({static_cast<LogLevel>(level), "script: " + std::move(text)});
  }
}

}  // namespace

// Lists all keys of the round, and the version of each that this node has.
void Coordinator::NoteKeys(const Turn& turn, Operation* op) {
  Round& round = *op->round;
  round.workspace.Clear();
  round.places.clear();
  round.have.clear();
  round.has_copies = round.knows_all = true;
  round.slot_sum.reset();
  // In a cache equal sums do not show what a replica has evicted.
  if (!op->cache && round.slots.size() == 1 && op->hint_for == 0 &&
      Replicates(*op, context_->self()))
    round.slot_sum = context_->SumOfSlot(round.slots[0]);
  const auto note = [&](const KeyName& key) {
    if (round.workspace.Find(key) != nullptr) return;
    round.workspace.Add(key, context_->ViewOf(key.db, turn.now));
    round.places.push_back(context_->Locate(key.db, key.bytes).position);
  };
  for (const Round::Entry& entry : round.entries) entry.call.ForEachKey(note);
  for (const Key& key : round.late) note(key);
  context_->replica.engine()->LookAhead(round.places);
  size_t index = 0;
  for (const Workspace::Entry& entry : round.workspace.entries()) {
    const auto head = HeadHere({round.places[index++], entry.key.db, entry.key.bytes}, *op);
    round.has_copies = round.has_copies && head.has_value();
    round.have.push_back(head ? head->hash : 0);
    round.knows_all = round.knows_all && round.have.back() != 0;
    if (!head) continue;
    round.largest = std::max<size_t>(round.largest, head->record_bytes);
    AllowTransfer(op, head->record_bytes);
  }
  round.lacked.assign(round.places.size(), false);
  if (op->transfer_us > 0) SayUnderWay(turn, round, round.largest);
}

// A large value or a long program takes its time: the asking nodes must wait longer.
void Coordinator::SayUnderWay(const Turn& turn, const Round& round, size_t bytes) {
  for (const Round::Entry& entry : round.entries) {
    Respond(turn, entry.from,
            {.request = entry.request,
             .status = ProgramStatus::kUnderWay,
             .bytes = bytes,
             .outcome = {}});
  }
}

// Returns this node's own copy. A fallback returns the merge of all hints that it keeps of the key.
Result<VersionHead> Coordinator::HeadHere(const KeyRef& key, const Operation& op) {
  if (op.hint_for == 0) return context_->replica.Head(key);
  StoredVersion kept;
  auto loaded = context_->replica.LoadKept(key, context_->ring->Replicas(key.position.slot), &kept);
  if (!loaded) return tl::unexpected(std::move(loaded.error()));
  return kept;
}

// Merges the newer versions of another replica into this node's copy. The programs run on the
// result.
void Coordinator::OnConfirmResponse(const Turn& turn, NodeId from,
                                    const ConfirmResponse& response) {
  Operation* op = Find(response.request);
  if (op == nullptr || op->stage != Stage::kReading || op->read.HasReplied(from)) return;
  const bool asked = std::any_of(op->asked.begin(), op->asked.end(),
                                 [&](const Asked& a) { return a.node == from; });
  if (!asked || op->what != What::kRound) return;
  op->placement = std::max(op->placement, response.placement);
  if (op->round->slot_sum != response.slot_sum || !Replicates(*op, from))
    op->round->slot_sum.reset();
  op->round->Deny(response.denied);
  bool merged =
      !response.failed && !op->round->HasNamesBefore(turn.now.mono_us - response.denied_for_us);
  auto& entries = op->round->workspace.entries();
  Reader in(response.objects);
  while (merged && in.ok() && !in.done()) {
    const uint64_t index = in.Varint();
    const std::string_view bytes = in.Bytes();
    Object object;
    if (!in.ok() || index >= entries.size() || !DecodeObject(bytes, &object, turn.source)) {
      ++context_->counters.messages_bad;
      merged = false;
      break;
    }
    const Key& name = entries[index].key;
    const KeyRef key{op->round->places[index], name.db, name.bytes, op->hint_for};
    op->round->largest = std::max(op->round->largest, bytes.size());
    AllowTransfer(op, bytes.size());
    if (op->cache && op->round->have[index] == 0 && op->hint_for == 0 &&
        context_->replica.MayEvict(key.db, object)) {
      op->cache->Offer(index, std::move(object));
      continue;
    }
    const uint64_t theirs = VersionHash(key.position, object);
    const auto mine = context_->local_writes.Merge(key, std::move(object), turn.now);
    merged = mine.has_value();
    if (merged && mine->hash != theirs) op->round->lacked[index] = true;
  }
  if (merged && op->round->knows_all && !response.knows_all)
    op->round->lacked.assign(entries.size(), true);
  if (merged) {
    if (op->cache && Replicates(*op, from)) op->cache->AddFloors(response.floors);
    AddReply(turn, op, from, response.behind, response.knows_all ? 1 : 0, Object());
  } else {
    MarkFailed(op, from);
  }
  CheckRead(turn, op);
}

// Refuses some of the round's programs before they run. Returns false if no program is left: the
// round is freed then.
template <typename Is>
bool Coordinator::RefuseSome(const Turn& turn, Operation* op, const ProgramResponse& refusal,
                             const Is& is) {
  std::deque<Round::Entry>& entries = op->round->entries;
  if (std::all_of(entries.begin(), entries.end(), is)) {
    RefuseRound(turn, op, refusal);
    return false;
  }
  std::deque<Round::Entry> all = std::move(entries);
  entries.clear();
  std::vector<std::pair<NodeId, uint64_t>> refused;
  for (Round::Entry& entry : all) {
    if (is(entry)) {
      refused.emplace_back(entry.from, entry.request);
      Dismiss(entry);
    } else {
      op->round->Add(std::move(entry));
    }
  }
  for (const auto& [from, request] : refused) {
    ProgramResponse response = refusal;
    response.request = request;
    Respond(turn, from, std::move(response));
  }
  return true;
}

// Refuses the programs that a witness has denied. The home is a witness, too. Returns false if no
// program is left, or if the round must wait for a later placement.
bool Coordinator::RefuseDenied(const Turn& turn, Operation* op) {
  Round& round = *op->round;
  for (Round::Entry& entry : round.entries) {
    op->placement = std::max(op->placement, entry.placement);
    entry.denied =
        entry.denied || (entry.placement != 0 && entry.placement < context_->placement());
  }
  if (IsHeld(*op)) return false;
  const int64_t now_us = turn.now.mono_us;
  round.Deny(context_->witness.Note(round.Names(), now_us));
  const int64_t since_us = now_us - context_->witness.DeniedForUs(now_us);
  const auto is_denied = [since_us](const Round::Entry& entry) {
    return entry.name != 0 && (entry.denied || entry.sent_us < since_us);
  };
  return std::none_of(round.entries.begin(), round.entries.end(), is_denied) ||
         RefuseSome(turn, op, {.status = ProgramStatus::kLate, .outcome = {}}, is_denied);
}

// This node stood still while the round was under way. Another home may have run programs since, so
// the round confirms its keys again. Peers no longer wait for programs that they sent before.
void Coordinator::RunAfterPause(const Turn& turn, Operation* op) {
  if (turn.now.mono_us - op->started_us > 2 * StepUs(*op) &&
      !RefuseSome(turn, op, {.status = ProgramStatus::kLate, .outcome = {}},
                  [this](const Round::Entry& entry) { return entry.from != context_->self(); })) {
    return;
  }
  op->started_us += std::exchange(op->forgiven_us, 0);
  Renumber(op);
  BeginReading(turn, op);
}

// Loads the keys into the workspace. Returns false if the round must confirm them again, or is
// gone.
bool Coordinator::LoadKeys(const Turn& turn, Operation* op, std::vector<StoredVersion>* versions) {
  Round& round = *op->round;
  const auto replicas = context_->ring->Replicas(op->position.slot);
  context_->replica.engine()->LookAhead(round.places);
  versions->reserve(round.places.size());
  const bool peeks = round.AllHave(kPeeks);
  size_t index = 0;
  for (Workspace::Entry& entry : round.workspace.entries()) {
    StoredVersion& version = versions->emplace_back();
    const KeyRef key{round.places[index], entry.key.db, entry.key.bytes};
    if (op->cache && op->cache->Decide(index, key, turn.now)) round.have[index] = 0;
    const auto loaded = op->hint_for == 0 ? context_->replica.Load(key, &version)
                                          : context_->replica.LoadKept(key, replicas, &version);
    if (!loaded && loaded.error().code == ErrorCode::kDamaged && round.has_copies) {
      // Damage in a large record shows only now. The other replicas have the value.
      Renumber(op);
      BeginReading(turn, op);
      return false;
    }
    if (!loaded) {
      ProgramResponse refusal{.outcome = {}};
      refusal.outcome.reply = loaded.error().message;
      const KeyName lost(entry.key);
      const auto names_it = [&](const Round::Entry& program) {
        bool names = false;
        program.call.ForEachKey([&](const KeyName& name) { names = names || name == lost; });
        return names || !round.late.empty();
      };
      if (!RefuseSome(turn, op, refusal, names_it)) return false;
      Renumber(op);
      BeginReading(turn, op);
      return false;
    }
    if (version.hash == 0 && round.have[index] != 0) {
      // The copy that the other replicas compared with has been dropped.
      Renumber(op);
      BeginReading(turn, op);
      return false;
    }
    ++index;
    op->after = std::max(op->after, version.sequence);
    entry.object = std::move(version.object);
    entry.use = context_->replica.Use(key, peeks);
    entry.view = context_->ViewOf(entry.key.db, turn.now);  // FLUSHDB may have come since
    UniteCounters(&entry.object, entry.view);
  }
  return true;
}

// Adds a key that a running program names. Returns false if the key needs a question of its own.
bool Coordinator::LoadLate(const Turn& turn, Operation* op, const KeyName& name,
                           std::vector<StoredVersion>* versions) {
  constexpr size_t kMostKeys = 4096;
  constexpr size_t kMostBytes = 1 << 20;
  Round& round = *op->round;
  if (!round.slot_sum || round.places.size() >= kMostKeys ||
      !NodeContext::MayName(name.db, name.bytes))
    return false;
  const KeyRef key = context_->Locate(name.db, name.bytes);
  if (key.position.slot != round.slots[0] || context_->IsBehind(key.position.slot)) return false;
  StoredVersion version;
  if (!context_->replica.Load(key, &version, {}, kMostBytes) || version.record_bytes > kMostBytes)
    return false;
  // All writes of the round have one time, which must be later than what they replace.
  if (round.time != 0 && round.time <= version.object.LatestTime()) return false;
  context_->replica.Touch(key);
  const View view = context_->ViewOf(name.db, turn.now);
  UniteCounters(&version.object, view);
  round.workspace.Add(name, view, std::exchange(version.object, {}));
  round.places.push_back(key.position);
  op->after = std::max(op->after, version.sequence);
  versions->push_back(std::move(version));
  return true;
}

// Runs a program in one piece. Returns false if it must run in a later round.
bool Coordinator::RunInline(const Turn& turn, Round* round, Round::Entry* entry) {
  if (Overtakes(*entry)) return false;
  const ProgramSettings& settings = context_->options.programs;
  Workspace* const workspace = &round->workspace;
  entry->call.may_wait = entry->call.may_wait && entry->ticket.number != 0;
  *workspace->meter() = WorkMeter(settings.inline_work);
  if (RunCall(entry->call, settings, turn.now.wall_ms, workspace, &entry->outcome)) return true;
  entry->is_long = workspace->needs_slices();
  return false;
}

// All keys are confirmed: the programs run, one after the other, and nothing runs in between.
void Coordinator::RunRound(const Turn& turn, Operation* op) {
  Round& round = *op->round;
  const uint16_t slot = op->position.slot;  // the round's other slots have the same nodes
  op->sloppy = op->sloppy || !op->read.AllReplicas();
  round.is_bound = round.waits > 0 && FollowsUnstored(*op, &Round::binds);
  if (round.is_bound) return;
  if (op->forgiven_us > 0) return RunAfterPause(turn, op);
  if (op->hint_for != 0 && !context_->Replicates(slot, op->hint_for)) {
    // The ring has changed: LoadKept no longer reads the hints for that node.
    op->hint_for = context_->Holds(slot, context_->self()) ? 0 : context_->FirstDown(slot);
    Renumber(op);
    return BeginReading(turn, op);
  }
  if (turn.now.mono_us - op->started_us > 2 * StepUs(*op)) {
    ++context_->counters.programs_too_late;
    ProgramResponse refusal{.outcome = {}};
    refusal.outcome.reply = "the program waited too long: nothing is written";
    return RefuseRound(turn, op, refusal);
  }
  if (!RefuseDenied(turn, op)) return;
  const bool has_room = context_->local_writes.HasRoomFor(op->hint_for);
  const Workspace::Room room = RoomIn(*context_, slot, op->w);
  if (room != Workspace::Room::kEnough || !has_room) {
    ++context_->counters.disk_full_refusals;
    const auto waits = [&](const Round::Entry& entry) { return !has_room || !entry.when_full; };
    if (!RefuseSome(turn, op, {.status = ProgramStatus::kFull, .outcome = {}}, waits)) return;
  }
  if (round.largest >= context_->options.large_value_bytes && !op->warm) {
    std::vector<KeyRef> keys;
    for (const Workspace::Entry& entry : round.workspace.entries()) {
      keys.push_back({round.places[keys.size()], entry.key.db, entry.key.bytes});
    }
    return WarmUp(turn, op, round.OnlyRemoves() ? 0 : round.largest, keys);
  }
  std::vector<StoredVersion> versions;
  if (!LoadKeys(turn, op, &versions)) return;
  round.workspace.set_room(room);
  if (round.IsLong() && !Slices(this, turn, op).TakeResults(versions)) return;
  round.workspace.set_minter([&](const Workspace::Entry& entry) {
    const uint64_t mark = versions[entry.number].mark;
    return Events{.next = context_->replica.FirstDot(entry.object, mark, turn.now.wall_ms),
                  .time = TimeOf(turn, &round),
                  .operation = context_->NewOperation()};
  });
  round.workspace.set_loader(
      [&](const KeyName& name) { return LoadLate(turn, op, name, &versions); });
  size_t ran = 0;
  size_t written = 0;
  while (ran < round.entries.size() && written < kMostWrittenBytes) {
    Round::Entry& entry = round.entries[ran];
    if (!entry.is_long && !RunInline(turn, &round, &entry)) break;
    written += round.workspace.WrittenBytes();
    round.binds = round.binds || WroteSeveralKeys(&round.workspace);
    if (!entry.outcome.logged.empty()) LogScripts(turn, &entry.outcome);
    ++ran;
    if (entry.ticket.number != 0 || !room_.empty()) NoteRun(turn, op, &entry);
  }
  round.workspace.set_minter(nullptr);
  round.workspace.set_loader(nullptr);
  if (ran < round.entries.size()) RunLater(turn, op, ran);
  round.ran = true;
  const auto slots = round.slots;
  for (const uint16_t ran_in : slots) lines_.at(ran_in).asking = nullptr;
  WriteRound(turn, op, &versions);
  for (const uint16_t ran_in : slots) AskNext(turn, ran_in);
}

// Moves the programs from `first` on to a new round, which runs next. Either that program is long
// or has named an unconfirmed key, or the earlier programs have written much.
void Coordinator::RunLater(const Turn& turn, Operation* op, size_t first) {
  Round& round = *op->round;
  const uint16_t slot = round.entries[first].slot;
  std::vector<Key> late = round.workspace.TakeMissing();
  const bool in_slot = std::all_of(late.begin(), late.end(),
                                   [&](const Key& key) { return context_->SlotOf(key) == slot; });
  if (!in_slot) {
    const NodeId from = round.entries[first].from;
    ProgramResponse refusal{.request = round.entries[first].request, .outcome = {}};
    refusal.status = ProgramStatus::kScattered;
    Dismiss(round.entries[first]);
    round.entries[first].answered = true;
    round.entries[first].called = false;
    round.entries[first].caller = 0;
    late.clear();
    Respond(turn, from, std::move(refusal));
    if (++first == round.entries.size()) return;
  }
  Operation* next = AddRound(turn, round.entries[first].slot, op->r, op->w);
  // The programs keep the time that the oldest of them has left.
  const auto oldest =
      std::ranges::min_element(round.entries.begin() + static_cast<ptrdiff_t>(first),
                               round.entries.end(), {}, &Round::Entry::joined_us);
  next->started_us = std::max(op->started_us, oldest->joined_us);
  next->final_us = op->final_us + (next->started_us - op->started_us);
  next->transfer_us = op->transfer_us;
  Schedule(*next);
  next->round->number = round.number;  // it counts as begun with this round
  next->round->largest = round.largest;
  // A script names one key in each run. In slices it goes on, and needs only one more question.
  constexpr size_t kMostRuns = 16;
  if (late.size() == 1 && round.late.size() >= kMostRuns && !op->cache)
    round.entries[first].is_long = true;
  // The program still needs the keys that it named in earlier runs.
  late.insert(late.end(), round.late.begin(), round.late.end());
  next->round->late = std::move(late);
  for (size_t i = first; i < round.entries.size(); ++i) {
    Round::Entry& moved = next->round->Add(std::move(round.entries[i]));
    const auto& slots = next->round->slots;
    if (std::find(slots.begin(), slots.end(), moved.slot) != slots.end()) continue;
    Line& line = lines_.at(moved.slot);
    const auto place = std::find(line.rounds.begin(), line.rounds.end(), op) - line.rounds.begin();
    EnterLine(&line, static_cast<size_t>(place) + 1, moved.slot, next);
  }
  round.entries.resize(first);
}

// Returns one time for all keys. It is later than every version that the programs may replace.
uint64_t Coordinator::TimeOf(const Turn& turn, Round* round) {
  if (round->time != 0) return round->time;
  uint64_t covered = 0;
  for (const Workspace::Entry& entry : round->workspace.entries()) {
    covered = std::max(covered, entry.object.LatestTime());
  }
  for (const Position& place : round->places)
    covered = std::max(covered, context_->replica.FloorAt(place));
  round->time = context_->replica.TimeAbove(covered, turn.now.wall_ms);
  return round->time;
}

// Mints all changed keys with one hybrid time, and sends them to the replicas as one batch.
void Coordinator::WriteRound(const Turn& turn, Operation* op,
                             std::vector<StoredVersion>* versions) {
  Round& round = *op->round;
  const uint64_t operation = context_->NewOperation();
  // In a cache a missing key gets a tombstone: a replica may hold what a program would have
  // changed.
  const bool buries = op->cache && !round.AllHave(kReadonly);
  const bool buries_dead = buries && round.RemovesAny();
  for (Workspace::Entry& entry : round.workspace.entries()) {
    StoredVersion& version = (*versions)[entry.number];
    const bool has_events = entry.events && !entry.events->empty();
    if (entry.events) version.mark = entry.events->next.actor.birth;
    const bool is_missing =
        buries_dead ? entry.type() == KeyType::kNone : entry.object.context.empty();
    if (buries && is_missing && !has_events && context_->replica.Caches(entry.key.db)) {
      entry.changed = true;
    } else if (entry.changed
                   ? entry.versions.empty() && !entry.had_value && entry.object.context.empty()
                   : !has_events) {
      continue;
    }
    version.object = std::move(entry.object);
    const KeyRef key{round.places[entry.number], entry.key.db, entry.key.bytes, op->hint_for};
    if (!entry.changed) {
      const bool sends_all = round.SendsAll(entry.number, entry.events->delta, version.object);
      // A cache drops its copy if a delta does not fit that copy.
      const bool must_stay = op->cache && !context_->replica.MayEvict(key.db, version.object);
      if (sends_all || must_stay) entry.events->delta = version.object;
    }
    const Minted minted =
        entry.changed
            ? context_->local_writes.Overwrite(
                  key, std::move(version),
                  {operation, TimeOf(turn, &round), std::move(entry.versions)}, turn.now)
            : Minted{.delta = std::move(entry.events->delta),
                     .sequence = context_->local_writes.Rewrite(key, std::move(version), turn.now)};
    op->after = std::max(op->after, minted.sequence);
    if (op->cache) op->cache->NoteWritten(key.position, round.time);
    round.AddWrite(entry.key, minted);
  }
  EnterStep(turn, op, round.writes.empty() ? Stage::kAnswering : Stage::kStoring);
  if (round.writes.empty()) {
    Settle(turn, op);
  } else {
    AllowTransfer(op, round.writes.size());
    round.WriteReceipts(round.waits > 0 && FollowsUnstored(*op, &Round::ran));
    context_->witness.Keep(round.receipts, turn.now.mono_us);
    keeper_.KeepRound(&round, turn.now);
    op->write.Begin(op->w);
    op->write.Stored(context_->self(), op->hint_for);
    Spread(turn, op, {.node = context_->self(), .have = 0, .hint_for = op->hint_for}, Object());
  }
}

// A replica has stored the round's writes, or has failed to.
void Coordinator::CheckRound(const Turn& turn, Operation* op) {
  Round& round = *op->round;
  if (!round.stored && HasQuorum(*op)) {
    const uint16_t slot = op->position.slot;
    const auto replicas = context_->ring->Replicas(slot);
    const auto others = context_->ring->OtherReplicas(slot);
    op->sloppy = op->sloppy || !op->write.AllReplicas(replicas) || !op->write.AllReplicas(others);
    context_->counters.sloppy_writes += op->sloppy ? 1 : 0;
    if (HasQuorum(*op, context_->self())) op->after = 0;  // the quorum needs no local disk
    if (!round.binds) return Settle(turn, op);
    const auto slots = round.slots;
    Settle(turn, op);
    for (const uint16_t bound : slots) AskNext(turn, bound);
    return;
  }
  const bool outstanding = std::any_of(op->asked.begin(), op->asked.end(), [&](const Asked& asked) {
    return !op->write.HasStored(asked.node) && !HasFailed(*op, asked.node);
  });
  if (op->answered && !outstanding) Free(op);
}

}  // namespace cartwheel
