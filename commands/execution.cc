#include "commands/execution.h"

#include <algorithm>
#include <iterator>

#include "commands/level_gate.h"
#include "commands/programs.h"
#include "commands/string_parts.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

[[gnu::noinline]] void FreeOutcome(ProgramOutcome* outcome) {
  std::string().swap(outcome->reply);
  *outcome = {};
}

// While events are missing, some elements may belong to a root that is on its way. Then a deletion
// leaves them to the sweep. Returns whether that is the case.
[[gnu::noinline]] bool RemoveOnlyRoot(Workspace* workspace, Workspace::Entry* entry) {
  const auto kind = static_cast<ElementKind>(entry->type());
  if (!IsRooted(kind) || LacksNothing(entry->object, entry->object)) return false;
  workspace->Change(entry, kind).Remove(kRootName);
  entry->collection.reset();
  DeleteEmpty(&entry->object, &*entry->events);
  return true;
}

}  // namespace

ProgramOutcome::ProgramOutcome(const ProgramOutcome&) = default;
ProgramOutcome::ProgramOutcome(ProgramOutcome&&) noexcept = default;
ProgramOutcome& ProgramOutcome::operator=(const ProgramOutcome&) = default;
ProgramOutcome& ProgramOutcome::operator=(ProgramOutcome&&) noexcept = default;
ProgramOutcome::~ProgramOutcome() = default;

void ProgramOutcome::Clear() {
  constexpr size_t kKeptBytes = 64 << 10;
  const bool has_more =
      !events.empty() || !ends.empty() || !messages.empty() || !logged.empty() || waiting;
  if (has_more || reply.capacity() > kKeptBytes) return FreeOutcome(this);
  reply.clear();
  changed = false;
  hits = misses = 0;
}

Workspace::Entry* Execution::FindLazily(const KeyName& key) {
  if (!refusal_.empty()) return nullptr;
  Workspace::Entry* entry = workspace_->FindLazily(key);
  if (entry != nullptr && (!entry->is_excerpt || ReadsAPart(row_))) return entry;
  if (key.bytes.size() > kMaxKeyBytes) {
    Refuse(kKeyTooLong);
  } else if (!reads_too_much()) {
    // About the memory that a node needs to fetch a key. This bounds the missing keys.
    constexpr size_t kLateKeyBytes = 1024;
    NoteRead(kLateKeyBytes + key.bytes.size());
    workspace_->NoteMissing(key);
  }
  return nullptr;
}

void Execution::RunProgram() {
  meter()->Spend(kCommandWork);
  if (IsAboveLevel(row_, settings().level)) [[unlikely]]
    return Error(WhyAboveLevel(row_, settings().level));
  // In a write of one key each word may be an element.
  const bool adds = (row_.flags & kWrite) != 0 && row_.keys[0].last == row_.keys[0].first;
  const uint64_t word_work = adds ? kWriteElementWork : kReadElementWork;
  if (!Affords(words_.size() * word_work)) return;
  if (RunInterruptible([this] { row_.action.program(*this); })) return;
  // RunCall takes the whole call back.
  meter()->Stop();
  opened_.clear();
}

void Execution::Finish() {
  if (!refusal_.empty()) {
    outcome_->reply.resize(first_reply_);
    outcome_->waiting = {};
    Error(refusal_);
  }
  for (const Opened& opened : opened_) {
    const Workspace::Entry& entry = *opened.entry;
    if (entry.changed || entry.events->next.counter == opened.next) continue;
    outcome_->changed = true;
    written_bytes_ += std::max(entry.events->SentBytes(), opened.sent_bytes) - opened.sent_bytes;
    const bool removed_expired = entry.collection && entry.collection->TakeRemovedExpired();
    if (!setting_.wants_events) continue;
    const bool exists = entry.type() != KeyType::kNone;
    if (opened.existed && !exists) Note(kNotifyGeneric, "del", entry.key);
    // Each of these goes in front of the one before.
    const auto note_first = [&](uint32_t event_class, const char* name) {
      const auto place = outcome_->events.begin() + static_cast<ptrdiff_t>(opened.event);
      outcome_->events.insert(place, {entry.key, name, event_class});
    };
    if (!opened.existed && exists) note_first(kNotifyNew, "new");
    if (!removed_expired) continue;
    if (!opened.existed && (exists || !HoldsValue(entry.object))) note_first(kNotifyGeneric, "del");
    note_first(kNotifyHash, "hexpired");
  }
}

// --- for scripts

[[gnu::noinline]] bool Execution::Run(const CommandRow& row,
                                      std::span<const std::string_view> words, uint32_t db,
                                      Resp resp, std::string* reply) {
  ProgramOutcome outcome;
  outcome.reply.swap(*reply);
  const Setting setting{setting_.settings, setting_.now_ms, resp, setting_.wants_events, true};
  Execution x(row, words, db, setting, workspace_, &outcome);
  x.set_most_read_bytes(most_read_bytes_ - std::min(most_read_bytes_, read_bytes_));
  x.RunProgram();
  x.Finish();
  read_bytes_ += x.read_bytes();
  written_bytes_ += x.written_bytes();
  outcome_->changed = outcome_->changed || outcome.changed;
  outcome_->hits += outcome.hits;
  outcome_->misses += outcome.misses;
  NoteRead(outcome.events.size() * sizeof(KeyspaceEvent));
  std::move(outcome.events.begin(), outcome.events.end(), std::back_inserter(outcome_->events));
  reply->swap(outcome.reply);
  return !x.is_own_refusal_;
}

// Messages count as read, so that an endless script cannot fill the memory with them.
void Execution::Publish(bool sharded, std::string_view channel, std::string_view message) {
  NoteRead(sizeof(ScriptMessage) + channel.size() + message.size());
  outcome_->messages.push_back({sharded, std::string(channel), std::string(message)});
}

void Execution::Log(int level, std::string_view text) {
  NoteRead(sizeof(outcome_->logged[0]) + text.size());
  outcome_->logged.emplace_back(level, text);
}

void Execution::NoteDenial(const ScriptDenial& denial) {
  NoteRead(sizeof(KeyspaceEvent) + denial.object.size());
  outcome_->events.push_back(
      {{db_, std::string(denial.object)}, std::string(denial.reason), kNotifyDenial});
}

void Execution::ReportRead(std::string_view key) {
  // A loop may read a few keys again and again. Other repeats cost only room.
  constexpr size_t kRecentEvents = 8;
  std::vector<KeyspaceEvent>& events = outcome_->events;
  for (const KeyspaceEvent& event :
       std::span(events).last(std::min(events.size(), kRecentEvents))) {
    if (event.event_class == kNotifyRead && event.key.bytes == key) return;
  }
  NoteRead(sizeof(KeyspaceEvent) + key.size());
  events.push_back({{db_, std::string(key)}, {}, kNotifyRead});
}

Execution::Mark Execution::SetMark() {
  return {workspace_->SetMark(), outcome_->events.size(), outcome_->messages.size(),
          outcome_->changed};
}

void Execution::TakeBack(const Mark& mark) {
  const bool has_spent_dots = workspace_->RollbackScript(mark.undo);
  auto& events = outcome_->events;
  const auto is_undone = [](const auto& event) {
    return (event.event_class & (kNotifyRead | kNotifyDenial)) == 0;
  };
  const auto first = events.begin() + static_cast<ptrdiff_t>(mark.events);
  events.erase(std::remove_if(first, events.end(), is_undone), events.end());
  outcome_->messages.resize(mark.messages);
  outcome_->changed = mark.changed || has_spent_dots;
}

// --- keys of any type

void Execution::CountRead(const KeyName& key, bool exists) {
  ++(exists ? outcome_->hits : outcome_->misses);
  if (!exists) Note(kNotifyMiss, "keymiss", key);
}

[[gnu::flatten, gnu::noinline]] KeyType Execution::TypeOf(const KeyName& key) {
  const Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return KeyType::kNone;
  const KeyType type = entry->type();
  if (only_reads()) CountRead(key, type != KeyType::kNone);
  return type;
}

KeyType Execution::Peek(const KeyName& key) {
  const Workspace::Entry* entry = FindLazily(key);
  return entry == nullptr ? KeyType::kNone : entry->type();
}

bool Execution::Finds(const KeyName& key, KeyType type) {
  const KeyType found = Peek(key);
  if (found != type && found != KeyType::kNone && !has_waited()) RefuseAsRedis(kWrongType);
  return found == type;
}

int64_t Execution::ExpiryOf(const KeyName& key) {
  const Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return 0;
  switch (entry->type()) {
    case KeyType::kNone: return 0;
    case KeyType::kString: return NewestOf(*entry)->expires_at_ms;
    default: return KeyExpiryOf(*entry->object.elements);
  }
}

int64_t Execution::ExpiryClock(const KeyName& key) {
  const Workspace::Entry* entry = FindLazily(key);
  return entry == nullptr ? now_ms() : entry->view.wall_ms;
}

void Execution::SetExpiry(const KeyName& key, int64_t expires_at_ms) {
  expires_at_ms = KeptExpiry(key, expires_at_ms);
  if (HasPassed(expires_at_ms)) {
    Remove(key);
    return Note(kNotifyGeneric, "del", key);
  }
  Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return;
  const KeyType type = entry->type();
  if (type == KeyType::kString) {
    SetStringExpiry(entry, expires_at_ms);
  } else if (type != KeyType::kNone) {
    Open(key, static_cast<ElementKind>(type)).SetExpiry(expires_at_ms);
  }
  Note(kNotifyGeneric, expires_at_ms != 0 ? "expire" : "persist", key);
}

void Execution::Remove(const KeyName& key) {
  Workspace::Entry* const entry = FindLazily(key);
  if (entry == nullptr) return;
  if (!entry->object.elements || !RemoveOnlyRoot(workspace_, entry)) return PutVersions(key, {});
  outcome_->changed = true;
}

size_t Execution::StoredBytes(const KeyName& key) {
  const Workspace::Entry* entry = Find(key);
  if (entry == nullptr) return 0;
  if (!entry->changed) return ByteSize(entry->object);
  size_t bytes = 0;
  for (const SiblingCopy& version : entry->versions) bytes += version.bytes.size();
  return bytes;
}

size_t Execution::EncodedBytes(const KeyName& key) {
  const Workspace::Entry* entry = Find(key);
  if (entry == nullptr || entry->changed || entry->object.elements) return StoredBytes(key);
  Rope encoded;
  EncodeObject(entry->object, &encoded);
  return encoded.size();
}

KeyUse Execution::UseOf(const KeyName& key) {
  const Workspace::Entry* entry = Find(key);
  if (entry == nullptr) return {};
  if (settings().in_memory || settings().counts_uses) return entry->use;
  // The lmdb engine notes no reads.
  const auto written_ms = static_cast<int64_t>(entry->object.LatestTime() >> 16);
  if (entry->changed || written_ms > now_ms()) return {};
  return {.idle_s = static_cast<uint32_t>((now_ms() - written_ms) / 1000)};
}

[[gnu::noinline]] void Execution::AddEvent(uint32_t event_class, std::string_view name,
                                           const KeyName& key) {
  if (!refusal_.empty()) return;
  outcome_->events.push_back({key.Copy(), std::string(name), event_class});
}

// --- collections

[[gnu::noinline]] Collection& Execution::OpenNothing(ElementKind kind) {
  return nothing_.emplace_back(std::make_unique<Nothing>(kind))->collection;
}

Collection& Execution::Change(Workspace::Entry* entry, ElementKind kind) {
  const bool existed = setting_.wants_events && entry->type() != KeyType::kNone;
  Collection& collection = workspace_->Change(entry, kind);
  const uint64_t next = entry->events->next.counter;
  const size_t event = outcome_->events.size();
  for (Opened& opened : opened_) {
    if (opened.entry != entry) continue;
    if (opened.next == next) opened.event = event;
    return collection;
  }
  opened_.push_back({entry, next, existed, event, entry->events->SentBytes()});
  return collection;
}

// nullptr if the key is not here, or has another type.
Workspace::Entry* Execution::FindOfKind(const KeyName& key, ElementKind kind) {
  Workspace::Entry* entry = Find(key);
  if (entry == nullptr) return nullptr;
  const KeyType type = entry->type();
  if (type == KeyType::kNone || type == static_cast<KeyType>(kind)) return entry;
  RefuseAsRedis(kWrongType);
  return nullptr;
}

[[gnu::noinline]] Collection& Execution::Read(const KeyName& key, ElementKind kind) {
  Workspace::Entry* entry = FindOfKind(key, kind);
  if (entry == nullptr) return OpenNothing(kind);
  CountRead(key, entry->type() != KeyType::kNone);
  return entry->changed ? OpenNothing(kind) : workspace_->Read(entry, kind);
}

Collection& Execution::ReadAny(const KeyName& key, std::initializer_list<ElementKind> kinds) {
  const Workspace::Entry* entry = workspace_->Find(key);
  const KeyType type = entry != nullptr ? entry->type() : KeyType::kNone;
  const auto* kind = std::find(kinds.begin(), kinds.end(), static_cast<ElementKind>(type));
  return Read(key, kind != kinds.end() ? *kind : *kinds.begin());
}

[[gnu::flatten, gnu::noinline]] Collection& Execution::Open(const KeyName& key, ElementKind kind) {
  if ((row_.flags & kWrite) == 0) return Read(key, kind);
  Workspace::Entry* entry = FindOfKind(key, kind);
  if (entry == nullptr) return OpenNothing(kind);
  // A JSON command checks its planned size itself, because it may replace most of the key.
  if ((row_.flags & kDenyOom) != 0 && kind != ElementKind::kJson) {
    // Each word may become an element, with its order, dot and time.
    constexpr size_t kElementOverheadBytes = 40;
    size_t bytes = ByteSize(entry->object) + words_.size() * kElementOverheadBytes;
    for (const std::string_view word : words_) bytes += word.size();
    if (!HasRoomFor(bytes)) return OpenNothing(kind);
  }
  return Change(entry, kind);
}

bool Execution::HasRoomFor(size_t bytes) {
  if (bytes > settings().max_key_bytes) Refuse(kKeyTooLarge);
  if (bytes > settings().max_write_bytes) Refuse(kPastMemoryShare);
  return bytes <= std::min(settings().max_key_bytes, settings().max_write_bytes);
}

bool Execution::WritesTooMuch() {
  if (written_bytes_ - looked_bytes_ < settings().max_write_bytes / 8) return false;
  looked_bytes_ = written_bytes_;
  return workspace_->WrittenBytes() > settings().max_write_bytes;
}

Collection& Execution::Renew(const KeyName& key, ElementKind kind, size_t bytes) {
  Workspace::Entry* entry = Find(key);
  if (entry == nullptr || !HasRoomFor(bytes)) return OpenNothing(kind);
  Change(entry, kind);  // notes the key's earlier state
  workspace_->Write(entry, {});
  return workspace_->Change(entry, kind);
}

void Execution::RemoveExpiredFields(const KeyName& key) {
  Workspace::Entry* const entry = Find(key);
  if (entry == nullptr || entry->changed || !entry->object.elements) return;
  if (entry->object.elements->FindDeadlines() == nullptr) return;
  Change(entry, ElementKind::kHash).RemoveExpired(Collection::kSweptTogether);
}

void Execution::CopyKey(const KeyName& from, const KeyName& to) {
  Workspace::Entry* source = Find(from);
  if (source == nullptr) return;
  const KeyType type = source->type();
  if (type == KeyType::kNone || type == KeyType::kString) {
    Versions versions = KeptVersions(source);
    for (SiblingCopy& version : versions)
      version = {version.expires_at_ms, std::move(version.bytes)};
    return PutVersions(to, std::move(versions));
  }
  const auto kind = static_cast<ElementKind>(type);
  Collection elements(kind, source->view, &source->object);
  if (!Affords(elements.Count() * kWriteElementWork)) return;
  Collection& copy = Renew(to, kind);
  for (auto at = elements.First(); !at.AtEnd(); at.Next()) copy.Put(at.name(), at.value());
  if (elements.expires_at_ms() != 0) copy.SetExpiry(KeptExpiry(to, elements.expires_at_ms()));
}

}  // namespace cartwheel
