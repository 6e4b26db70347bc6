#include "cluster/requests/rounds/round.h"

#include <algorithm>
#include <functional>

#include "base/check.h"
#include "cluster/context/witness.h"
#include "cluster/messages/messages.h"
#include "cluster/replica/replica.h"
#include "commands/keys/value_use.h"
#include "commands/string_parts.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

template <typename Is>
bool AllRowsAre(const Round& round, const Is& is) {
  return std::ranges::all_of(round.entries, [&](const Round::Entry& entry) {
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

bool Round::Entry::Peeks() const {
  return std::ranges::all_of(call.commands, [this](const ProgramCall::Command& command) {
    return call.no_touch ? command.row->name != "touch" : (command.row->flags & kPeeks) != 0;
  });
}

bool Round::HasTickets() const {
  return std::ranges::any_of(entries, [](const Entry& entry) { return entry.ticket.number != 0; });
}

bool Round::AnyPeeks() const { return std::ranges::any_of(entries, &Entry::Peeks); }

bool Round::NeedsNoValues() const {
  return AllRowsAre(*this, [](const CommandRow* row) { return IgnoresValues(*row); });
}

bool Round::OnlyReadsParts() const {
  return AllRowsAre(*this, [](const CommandRow* row) { return ReadsAPart(*row); });
}

bool Round::SendsAll(size_t key, const Object& delta, const Object& collection) const {
  // A replica takes a whole collection about eight times as fast as it merges single elements.
  constexpr size_t kManyElements = 1024;
  const size_t changed = delta.elements ? delta.elements->size() : 0;
  if (changed >= kManyElements && ByteSize(collection) <= 8 * ByteSize(delta)) return true;
  // New elements may rest on events that only this node has. Those must not be lost with it.
  // Confirmation::RepairIfLarge repairs larger collections beside the write.
  constexpr size_t kMostRepairedBytes = 1 << 20;
  return key < lacked.size() && lacked[key] && HoldsValue(delta) &&
         ByteSize(collection) <= kMostRepairedBytes;
}

bool Round::Entry::OnlyInserts() const {
  return std::all_of(call.commands.begin(), call.commands.end(),
                     [](const ProgramCall::Command& command) {
                       return (command.row->keys[0].flags & kKeyInsert) != 0;
                     });
}

bool Round::Entry::HasScript() const {
  return !call.is_batch && std::ranges::any_of(call.commands, [](const auto& command) {
    return (command.row->flags & kRunsScript) != 0;
  });
}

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

void Round::AddWrite(const Key& key, const Minted& minted) {
  Writer head(writes.tail());
  head.Varint(key.db);
  head.Bytes(key.bytes);
  if (!minted.encoded.empty()) {
    head.Fixed32(static_cast<uint32_t>(minted.encoded.size()));
    return head.Raw(minted.encoded);
  }
  head.Flush();
  const Object& delta = minted.delta;
  if (!NeedsPieces(delta)) {
    return PutAppended(writes.tail(), [&](std::string* out) { EncodeObject(delta, out); });
  }
  Rope encoded;
  EncodeObject(delta, &encoded);
  PutFixed32(writes.tail(), static_cast<uint32_t>(encoded.size()));
  writes.Append(encoded);
}

std::string Round::Names() const {
  std::string names;
  for (const Entry& entry : entries) {
    if (entry.name != 0) PutFixed64(&names, entry.name);
  }
  return names;
}

void Round::Deny(std::string_view names) {
  ForEachName(names.substr(0, entries.size() * sizeof(uint64_t)), [this](uint64_t name) {
    for (Entry& entry : entries) entry.denied = entry.denied || entry.name == name;
  });
}

bool Round::HasNamesBefore(int64_t us) const {
  return std::any_of(entries.begin(), entries.end(),
                     [us](const Entry& entry) { return entry.name != 0 && entry.sent_us < us; });
}

void Round::WriteReceipts(bool rests_on_others) {
  // If a program has only read, losing its answer does no harm.
  constexpr size_t kMostReadBytes = 256;
  for (const Entry& entry : entries) {
    if (entry.name == 0 || entry.answered || (rests_on_others && entry.ticket.number == 0))
      continue;
    const size_t bytes = entry.outcome.reply.size();
    if (!entry.outcome.changed && bytes > kMostReadBytes) continue;
    if (receipts.size() + bytes > Witness::kMostReceiptBytes / 2) continue;
    PutFixed64(&receipts, entry.name);
    PutAppended(&receipts, [&](std::string* out) { EncodeOutcome(entry.outcome, out); });
  }
}

}  // namespace cartwheel
