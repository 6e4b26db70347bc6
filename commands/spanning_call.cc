#include "commands/spanning_call.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "commands/call_parts.h"
#include "commands/node_programs.h"
#include "commands/programs.h"
#include "storage/sibling_copy.h"

namespace cartwheel {
namespace {

template <typename Visit>
void ForEachKeyOf(const ProgramCall::Command& command, const Visit& visit) {
  ForEachKey(*command.row, command.words,
             [&](size_t index) { visit(KeyName(command.db, command.words[index])); });
}

bool IsWritten(const Workspace::Entry& entry) {
  return entry.changed || (entry.events && !entry.events->empty());
}

std::string_view ReplyAt(const ProgramOutcome& outcome, size_t index) {
  const size_t begin = index == 0 ? 0 : outcome.ends[index - 1];
  return std::string_view(outcome.reply).substr(begin, outcome.ends[index] - begin);
}

}  // namespace

ProgramCall::Command CarryResult(const KeyName& key, Workspace::Entry* entry, Rope* what) {
  const KeyType type = entry->type();
  const bool changes = !entry->changed && type != KeyType::kNone;
  if (type == KeyType::kNone) entry->versions.clear();
  *what = changes ? Rope(EncodeChanges(entry->events->delta, static_cast<ElementKind>(type)))
                  : EncodeCopies(std::exchange(entry->versions, {}));
  const CommandRow& row = changes ? kChangeElements : kOverwrite;
  return {key.db, &row, {row.name, key.bytes, {}}};
}

SpanningCall::SpanningCall(const ProgramCall& whole, const KeyPlacement& placement,
                           std::span<const Key> late, uint64_t mark)
    : whole_(whole), placement_(placement), is_own_(whole.commands.size()) {
  size_t end = whole.commands.size();
  while (end > 0 && !Spans(whole.commands[end - 1])) --end;
  for (const Key& key : late) AddKey(key);
  for (size_t before = SIZE_MAX; std::exchange(before, keys_.size()) != keys_.size();) {
    for (size_t index = end; index-- > 0;) {
      const ProgramCall::Command& command = whole.commands[index];
      if (!is_own_[index] && (Spans(command) || UsesOwnKey(command))) Take(index);
    }
  }
  if (end == 0) return;
  own_ = whole;
  own_.watched.clear();
  own_.commands.clear();
  for (size_t index = 0; index < end; ++index) {
    if (is_own_[index]) own_.commands.push_back(whole.commands[index]);
  }
  // Its patches then merge with those of other sites.
  repeats_triples_ = own_.commands.size() == 1 && own_.commands[0].row->name == "json.mset";
  if (!repeats_triples_) CopyKeysWithEvents(mark);
}

// MOVE, COPY and SORT may name a key late.
bool SpanningCall::Spans(const ProgramCall::Command& command) const {
  if ((command.row->flags & kAllKeys) != 0) return !NeedsOneSlot(*command.row, command.words);
  if (GoesKeyByKey(command)) return false;
  std::optional<uint16_t> slot;
  bool spans = false;
  ForEachKeyOf(command, [&](const KeyName& key) {
    const uint16_t other = placement_.SlotOf(key.db, key.bytes);
    spans = spans || slot.value_or(other) != other;
    slot = other;
  });
  return spans;
}

// A script, or SORT with a pattern, may use any key of its slot.
bool SpanningCall::UsesOwnKey(const ProgramCall::Command& command) const {
  const bool uses_slot = (command.row->flags & (kRunsScript | kAllKeys)) != 0;
  bool uses = false;
  bool has_keys = false;
  ForEachKeyOf(command, [&](const KeyName& key) {
    has_keys = true;
    uses = uses || (uses_slot ? slots_.contains(placement_.SlotOf(key.db, key.bytes))
                              : names_.contains(Name(key.db, key.bytes)));
  });
  return uses || (uses_slot && !has_keys);
}

void SpanningCall::Take(size_t index) {
  is_own_[index] = true;
  ForEachKeyOf(whole_.commands[index], [this](const KeyName& key) { AddKey(key); });
}

void SpanningCall::AddKey(const KeyName& key) {
  if (!names_.emplace(key.db, key.bytes).second) return;
  keys_.push_back(key.Copy());
  slots_.insert(placement_.SlotOf(key.db, key.bytes));
}

// The elements of these types name events, and the coordinator's events are nobody's. A copy names
// none.
void SpanningCall::CopyKeysWithEvents(uint64_t mark) {
  absl::flat_hash_set<Name> copied;
  for (const ProgramCall::Command& command : own_.commands) {
    const std::string_view name = command.row->name;
    const bool may_name_events = name.starts_with('x') || name.starts_with("json.") ||
                                 name.starts_with("bf.") || name == "restore" ||
                                 (command.row->flags & kRunsScript) != 0;
    if (!may_name_events || (command.row->flags & kReadonly) != 0) continue;
    ForEachKeyOf(command, [&](const KeyName& key) {
      if (!copied.emplace(key.db, key.bytes).second) return;
      scratch_.emplace_back(Name(key.db, key.bytes),
                            std::to_string(mark) + '-' + std::to_string(scratch_.size()));
    });
  }
  const CommandRow* const copy = FindProgram("copy");
  for (const auto& [key, name] : scratch_)
    own_.commands.push_back({key.first, copy, {copy->name, key.second, name}});
}

void SpanningCall::AddScratchKeys(const View& view, Workspace* workspace) const {
  for (const auto& [key, name] : scratch_) workspace->Add({key.first, name}, view, {});
}

Workspace::Entry* SpanningCall::ResultOf(Workspace::Entry* entry, Workspace* workspace) const {
  const KeyType type = entry->type();
  if (type != KeyType::kStream && type != KeyType::kJson && type != KeyType::kBloom) return entry;
  for (const auto& [key, name] : scratch_) {
    if (key == Name(entry->key.db, entry->key.bytes)) return workspace->Find({key.first, name});
  }
  return entry;
}

std::string SpanningCall::Rest(Workspace* workspace, std::span<const uint64_t> versions,
                               uint64_t hold) {
  ProgramCall rest = whole_;
  rest.hold = hold;
  rest.commands.clear();
  std::vector<Rope> results;
  bool writes = false;
  for (size_t index = 0; index < keys_.size(); ++index) {
    const Key& key = keys_[index];
    rest.watched.push_back({key, versions[index]});
    Workspace::Entry* const entry = workspace->Find(key);
    if (!IsWritten(*entry)) continue;
    writes = true;
    if (repeats_triples_) continue;
    rest.commands.push_back(CarryResult(key, ResultOf(entry, workspace), &results.emplace_back()));
  }
  workspace->Clear();
  if (repeats_triples_ && writes) {
    const ProgramCall::Command& all = own_.commands[0];
    for (auto word = all.words.begin() + 1; word < all.words.end(); word += 3)
      rest.commands.push_back({all.db, all.row, {all.words[0], word[0], word[1], word[2]}});
  }
  results_ = rest.commands.size();
  std::vector<Bytes> words;
  words.reserve(results.size());
  for (size_t index = 0; index < results.size(); ++index)
    rest.commands[index].words.back() =
        words.emplace_back(std::exchange(results[index], {}).Flatten());
  for (size_t index = 0; index < whole_.commands.size(); ++index) {
    if (!is_own_[index]) rest.commands.push_back(whole_.commands[index]);
  }
  std::string bytes;
  EncodeCall(rest, &bytes);
  return bytes;
}

ProgramOutcome SpanningCall::Join(ProgramOutcome own, ProgramOutcome rest) const {
  ProgramOutcome whole;
  const auto others = static_cast<size_t>(std::ranges::count(is_own_, false));
  if (rest.ends.size() != results_ + others) return whole;
  size_t next_own = 0;
  size_t next_other = results_;
  for (const bool is_own : is_own_) {
    whole.reply += is_own ? ReplyAt(own, next_own++) : ReplyAt(rest, next_other++);
    whole.ends.push_back(whole.reply.size());
  }
  whole.changed = rest.changed;
  whole.hits = own.hits + rest.hits;
  whole.misses = own.misses + rest.misses;
  for (KeyspaceEvent& event : own.events) {
    if (!repeats_triples_ && names_.contains(Name(event.key.db, event.key.bytes)))
      whole.events.push_back(std::move(event));
  }
  std::ranges::move(rest.events, std::back_inserter(whole.events));
  whole.messages = std::move(own.messages);
  whole.logged = std::move(own.logged);
  return whole;
}

}  // namespace cartwheel
