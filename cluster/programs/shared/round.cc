#include "cluster/programs/shared/round.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/check.h"
#include "base/sort.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_output.h"
#include "cluster/replica/replica.h"
#include "cluster/shared/known_ring.h"
#include "cluster/shared/witness.h"
#include "commands/keys/value_use.h"
#include "commands/string_parts.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

template <typename Is>
bool AllRowsAre(const Round& round, const Is& is) {
  return std::ranges::all_of(round.batched.run.commands, is, &CommandRun::Command::row) &&
         std::ranges::all_of(round.batched.run.queued, is, &CommandRun::Queued::row) &&
         std::ranges::all_of(round.entries, [&](const Round::Entry& entry) {
           return std::ranges::all_of(entry.call.commands, is, &ProgramCall::Command::row);
         });
}

bool RemovesKeys(const CommandRow* row) { return (row->keys[0].flags & kKeyRemove) != 0; }

}  // namespace

bool Round::OnlyRemoves() const { return AllRowsAre(*this, RemovesKeys); }
bool Round::RemovesAny() const { return !AllRowsAre(*this, std::not_fn(RemovesKeys)); }

bool Round::AllHave(CommandFlag flag) const {
  return AllRowsAre(*this, [flag](const CommandRow* row) { return (row->flags & flag) != 0; });
}

bool Round::Entry::Peeks() const { return cartwheel::Peeks(call); }

bool Round::HasTickets() const {
  return std::ranges::any_of(entries, &ProgramHead::may_wait) ||
         std::ranges::any_of(batched.parts, &ProgramHead::may_wait, &Batched::Part::head);
}

bool Round::HasProgramOf(NodeId sender, uint16_t slot) const {
  const auto is = [=](const ProgramHead& head) { return head.from == sender && head.slot == slot; };
  bool has = std::ranges::any_of(entries, is);
  ForEachBatched([&](const ProgramHead& head) { has = has || is(head); });
  return has;
}

bool Round::AnyPeeks() const {
  return batched.peeks || std::ranges::any_of(entries, &Entry::Peeks);
}

bool Round::NeedsNoValues() const {
  return AllRowsAre(*this, [](const CommandRow* row) { return IgnoresValues(*row); });
}

bool Round::OnlyReadsParts() const {
  return AllRowsAre(*this, [](const CommandRow* row) { return ReadsAPart(*row); });
}

bool Round::SendsAll(bool is_lacked, const Object& delta, const Object& collection) {
  // A replica takes a whole collection about eight times as fast as it merges single elements.
  constexpr size_t kManyElements = 1024;
  const size_t changed = delta.elements ? delta.elements->size() : 0;
  if (changed >= kManyElements && ByteSize(collection) <= 8 * ByteSize(delta)) return true;
  // New elements may rest on events that only this node has. Those must not be lost with it.
  // Offers::RepairIfLarge repairs larger collections beside the write.
  constexpr size_t kMostRepairedBytes = 1 << 20;
  return is_lacked && AddsData(delta) && ByteSize(collection) <= kMostRepairedBytes;
}

bool Round::Entry::OnlyInserts() const {
  return std::all_of(call.commands.begin(), call.commands.end(),
                     [](const ProgramCall::Command& command) {
                       return (command.row->keys[0].flags & kKeyInsert) != 0;
                     });
}

bool Round::Entry::HasScript() const { return RunsScript(call); }

Round::Entry& Round::Add(Entry&& entry) {
  const void* const before = entry.bytes.data();
  Entry& added = entries.emplace_back(std::move(entry));
  if (added.bytes.data() != before) CHECK(added.Decode());
  return added;
}

// A client that may wait has no other command under way. So no client sees its order change.
void Round::PutPushesFirst() {
  const auto yields = [](const Entry& entry) { return entry.ticket.number != 0 && !entry.woken; };
  if (std::all_of(std::find_if(entries.begin(), entries.end(), yields), entries.end(), yields))
    return;
  std::deque<Entry> all = std::exchange(entries, {});
  std::vector<Entry*> yielded;
  const auto add_yielded = [&] {
    for (Entry* const entry : yielded) Add(std::move(*entry));
    yielded.clear();
  };
  for (Entry& entry : all) {
    if (yields(entry)) {
      yielded.push_back(&entry);
      continue;
    }
    if (!entry.OnlyInserts()) add_yielded();
    Add(std::move(entry));
  }
  add_yielded();
}

uint64_t Round::Time(Replica* replica, const Now& now) {
  if (time != 0) return time;
  uint64_t covered = 0;
  for (const Workspace::Entry& entry : workspace.entries()) {
    covered = std::max(covered, entry.object.LatestTime());
  }
  for (const Position& place : places) covered = std::max(covered, replica->FloorAt(place));
  time = replica->TimeAbove(covered, now.wall_ms);
  return time;
}

[[gnu::flatten]] void Round::NoteBatchedKeys(const KnownRing& ring) {
  if (!is_batched()) return;
  const std::vector<CommandRun::Command>& commands = batched.run.commands;
  batched.keys.clear();
  // Most often each slot has one key, whose commands follow each other.
  size_t changes = 0;
  for (size_t i = 0; i < batched.size(); ++i)
    changes += i == 0 || commands[i].at != commands[i - 1].at ? 1 : 0;
  const bool may_repeat = changes > slots.size() || batched.has_more_keys;
  if (may_repeat) {
    batched.known.clear();
    batched.known.reserve(changes);
  }
  const auto note = [&](const Position& at, const KeyName& name) {
    auto index = static_cast<uint32_t>(places.size());
    if (may_repeat) index = batched.known.try_emplace({at.high, at.low}, index).first->second;
    if (index < places.size()) return index;
    places.push_back(at);
    batched.keys.push_back(name);
    return index;
  };
  for (size_t i = 0; i < batched.size(); ++i) {
    const CommandRun::Command& command = commands[i];
    const std::string_view first = batched.run.KeyOf(command);
    const bool repeats = i > 0 && command.at == commands[i - 1].at;
    batched.origins[i].key =
        repeats ? batched.origins[i - 1].key : note(command.at, {command.db, first});
    if (command.keys.count == 1) continue;
    batched.run.ForEachKey(command, [&](std::string_view key) {
      if (key != first) note(ring.Locate(command.db, key).position, {command.db, key});
    });
  }
}

void Round::Unfold() {
  if (!is_batched()) return;
  CHECK(!ran);

  for (size_t i = 0; i < batched.keys.size(); ++i) workspace.Add(KeyAt(i), {});
  UnfoldFrom(0);
  batched.Clear();
}

void Round::UnfoldFrom(size_t first) {
  for (size_t i = first; i < batched.size(); ++i) {
    Batched::Part& part = batched.parts[batched.origins[i].part];
    Entry& entry = entries.emplace_back(Entry{
        batched.HeadOf(i),
        part.head.may_wait() ? Bytes(*part.source) : CallOf(batched.run, batched.run.commands[i])});
    entry.joined_us = part.joined_us;
    part.popped.reset();
    CHECK(entry.Decode());
  }
  batched.origins.resize(first);
  batched.run.commands.resize(first);
}

void Round::ForgetRun() {
  workspace.Clear();
  UnfoldFrom(0);
  batched.Clear();
  for (Entry& entry : entries) entry.outcome = {};
  std::vector<Position> listed = places;
  listed.resize(have.size());
  Sort(&listed);
  ballot.unstored.ForEachUsed([&](const KeyName& key, const Position& place) {
    if (!std::binary_search(listed.begin(), listed.end(), place)) late.push_back(key.Copy());
  });
  Deny(ballot.denied);
  ballot.EndVote();
  woken_clients = 0;
  binds = false;
  time = 0;
  writes.Clear();
  receipts.clear();
  pops.clear();
}

void Round::Log(const NodeStep& step, ProgramOutcome* outcome) {
  if (!IsUnstored()) return LogScripts(step, outcome);
  std::ranges::move(std::exchange(outcome->logged, {}), std::back_inserter(ballot.said.logged));
}

std::string Round::Names() const {
  std::string names;
  Writer out(&names);
  for (const Entry& entry : entries) {
    if (entry.name != 0) out.Fixed64(entry.name);
  }
  for (size_t i = 0; i < batched.size(); ++i) {
    if (const uint64_t name = batched.NameOf(i); name != 0) out.Fixed64(name);
  }
  out.Flush();
  return names;
}

void Round::Deny(std::string_view names) {
  if (!names.empty()) Unfold();
  ForEachName(names.substr(0, entries.size() * sizeof(uint64_t)), [this](uint64_t name) {
    for (Entry& entry : entries) entry.denied = entry.denied || entry.name == name;
  });
}

int64_t Round::OldestNameUs() const {
  int64_t oldest_us = INT64_MAX;
  const auto note = [&](const ProgramHead& head) {
    if (head.name != 0) oldest_us = std::min(oldest_us, head.sent_us);
  };
  std::ranges::for_each(entries, note);
  std::ranges::for_each(batched.parts, note, &Batched::Part::head);
  return oldest_us;
}

void Round::WriteReceipts(bool rests_on_others) {
  for (const Entry& entry : entries) {
    if (!entry.answered && (!rests_on_others || entry.may_wait()))
      AddReceipt(entry.name, entry.call.keeps_order, entry.outcome);
  }
}

void Round::AddReceipt(uint64_t name, bool keeps_order, const ProgramOutcome& outcome) {
  // If a read may run again, losing its answer does no harm.
  constexpr size_t kMostReadBytes = 256;
  const size_t bytes = outcome.reply.size();
  if (name == 0 || (!outcome.changed && !keeps_order && bytes > kMostReadBytes)) return;
  if (receipts.size() + bytes > Witness::kMostReceiptBytes / 2) return;
  PutFixed64(&receipts, name);
  PutAppended(&receipts, [&](std::string* out) { EncodeOutcome(outcome, out); });
}

void Round::Clear() {
  loaded_charge = made_charge = 0;
  if (sliced.call) sliced = {};
  ballot.Clear();
  slots.clear();
  waits = 0;
  gathers = goes_first = is_followed = lingers = has_answered_early = false;
  settled = true;
  entries.clear();
  batched.Clear();
  late.clear();
  workspace.Clear();
  places.clear();
  have.clear();
  sums.clear();
  has_copies = knows_all = true;
  largest = 0;
  woken_clients = 0;
  ran = stored = is_voted = binds = is_bound = doomed = has_fetched = false;
  time = 0;
  writes.Clear();
  for (std::string* const buffer : {&receipts, &pops}) {
    buffer->clear();
    if (buffer->capacity() > kKeptBytes) buffer->shrink_to_fit();
  }
}

}  // namespace cartwheel
