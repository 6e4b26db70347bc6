#include "commands/workspace.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/memory_budgets.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

Events EventsOfNobody(const Workspace::Entry& entry) {
  // An event with a time before the database's last flush would be dead at once.
  const uint64_t time = std::max(entry.object.LatestTime() + 1, entry.view.flushed_before);
  return {.next = {Workspace::kNobody, 1}, .time = time, .operation = 1};
}

// Whether any command on the collection may meet a cold page, or may take too long. Other
// collections need no copy for that, and so change in place.
bool MayInterrupt(const Object& object) {
  constexpr size_t kManyElements = 4096;
  return object.elements &&
         (object.elements->file() != nullptr || object.elements->size() >= kManyElements);
}

}  // namespace

Workspace::Workspace() = default;
Workspace::Workspace(Workspace&&) noexcept = default;
Workspace& Workspace::operator=(Workspace&&) noexcept = default;
Workspace::~Workspace() = default;

size_t Workspace::SentBytes(const Entry& entry) {
  if (!entry.events) return 0;
  return entry.events->SentBytes() + (entry.events->string ? entry.events->string->bytes : 0);
}

[[gnu::noinline]] void Workspace::Entry::DecodeCell() {
  const Cell& stored = *std::exchange(cell, nullptr);
  if (!stored.empty() && !DecodeIntactObject(stored.encoded(), &object)) object = {};
}

void Workspace::Entry::Reset() {
  constexpr size_t kKeptKeyBytes = 256;
  collection.reset();
  if (key.bytes.capacity() > kKeptKeyBytes) std::string().swap(key.bytes);
  if (std::exchange(cell, nullptr) == nullptr) {
    object.context.Clear();
    object.siblings.clear();
    if (object.elements) object.elements = {};
  }
  if (events) events = {};
  if (sibling_state) sibling_state = {};
  had_value = changed = is_excerpt = false;
  versions.clear();
  program = 0;
  undo = 0;
  use = {};
  joined.clear();
}

KeyType Workspace::Entry::type() const {
  if (!changed && cell != nullptr) return cell->LiveAt(view) ? KeyType::kString : KeyType::kNone;
  if (!changed) return TypeOf(object, view);
  const bool lives =
      std::any_of(versions.begin(), versions.end(),
                  [this](const SiblingCopy& version) { return version.LiveAt(view.wall_ms); });
  return lives ? KeyType::kString : KeyType::kNone;
}

Workspace::Entry& Workspace::Add(const KeyName& key, const View& view) {
  Entry& added = entries_.Add();
  added.key.db = key.db;
  added.key.bytes = key.bytes;
  added.view = view;
  added.number = entries_.size() - 1;
  return added;
}

void Workspace::RemoveLast() {
  by_name_.clear();
  named_ = 0;
  entries_.RemoveLast();
}

[[gnu::flatten, gnu::noinline]] void Workspace::Clear() {
  entries_.Clear();
  expected_ = nullptr;
  last_found_ = 0;
  if (std::exchange(named_, 0) != 0) by_name_.clear();
  loaded_bytes_ = 0;
  undo_.clear();
  missing_.clear();
}

void Workspace::Detach() {
  for (Entry& entry : entries_) entry.collection.reset();
}

// A collection has a copy of its entry's view, so both functions close it.
void Workspace::HideExpired() {
  if (!own_views_) own_views_.emplace();
  for (size_t number = own_views_->size(); number < entries_.size(); ++number) {
    Entry& entry = entries_[number];
    own_views_->push_back(std::exchange(entry.view, entry.view.ForClients()));
    entry.collection.reset();
  }
}

void Workspace::ShowExpired() {
  size_t number = 0;
  for (const View& view : std::exchange(own_views_, std::nullopt).value_or(std::vector<View>()))
    entries_[number++].view = view;
  Detach();
}

[[gnu::noinline]] Workspace::Entry* Workspace::FindByName(const KeyName& key) {
  if (last_found_ < entries_.size() && key == KeyName(entries_[last_found_].key))
    return &entries_[last_found_];
  Entry* const entry = Search(key);
  if (entry != nullptr) last_found_ = entry->number;
  return entry;
}

Workspace::Entry* Workspace::FindAdded(const KeyName& key) {
  if (entries_.size() > kFew) {
    for (; named_ < entries_.size(); ++named_)
      by_name_.emplace(entries_[named_].key, &entries_[named_]);
    const auto found = by_name_.find(key);
    if (found != by_name_.end()) return found->second;
  } else {
    for (Entry& entry : entries_) {
      if (key == KeyName(entry.key)) return &entry;
    }
  }
  return nullptr;
}

[[gnu::noinline]] Workspace::Entry* Workspace::Search(const KeyName& key) {
  if (Entry* const entry = FindAdded(key)) return entry;
  if (!loader_ || loaded_bytes_ > kMostLoadedBytes || !loader_(key)) return nullptr;
  if (own_views_) HideExpired();
  const Entry& added = entries_.back();
  const size_t bytes =
      ByteSize(added.object) + (added.cell != nullptr ? added.cell->encoded().size() : 0);
  loaded_bytes_ += bytes;
  constexpr uint64_t kLoadWork = 2000;
  // A larger collection is open, so loading it copies no element.
  meter_.Spend(kLoadWork +
               (added.object.elements ? std::min(bytes, kLargeObjectBytes) : bytes) / 8);
  return &entries_.back();
}

[[gnu::noinline]] void Workspace::NoteMissing(const KeyName& key) {
  missing_.push_back(key.Copy());
}

[[gnu::noinline]] std::vector<Key> Workspace::TakeMissing() {
  const std::vector<Key> named = std::exchange(missing_, {});
  absl::flat_hash_set<KeyName, HashName> seen;
  std::vector<Key> keys;
  for (const Key& key : named) {
    if (seen.insert(KeyName(key)).second) keys.push_back(key);
  }
  return keys;
}

void Workspace::Begin(bool may_fail) {
  begun_ = ++program_;
  may_fail_ = may_fail;
  meter_.set_can_undo(true);
  undo_.clear();
}

size_t Workspace::SetMark() {
  ++program_;
  return undo_.size();
}

[[gnu::noinline]] void Workspace::Rollback(size_t mark) {
  for (; undo_.size() > mark; undo_.pop_back()) {
    Undo& undo = undo_.back();
    Entry* const entry = undo.entry;
    entry->changed = undo.changed;
    entry->versions = std::move(undo.versions);
    entry->program = undo.program;
    entry->undo = undo.undo;
    entry->collection.reset();
    if (undo.next != 0 && entry->sibling_state)
      entry->siblings().as_stored = std::move(undo.as_stored);
    if (undo.mark) entry->events->Rollback(*undo.mark, &entry->object);
    entry->joined.clear();
    if (!undo.object) continue;
    entry->object = std::move(*undo.object);
    entry->events = std::move(undo.events);
  }
}

[[gnu::noinline]] size_t Workspace::WrittenBytes() const {
  size_t bytes = 0;
  for (const Undo& undo : undo_) {
    if (undo.program >= begun_) continue;  // noted again after a mark
    bytes += std::max(SentBytes(*undo.entry), undo.sent_bytes) - undo.sent_bytes;
    for (const SiblingCopy& version : undo.entry->versions) bytes += version.bytes.size();
  }
  return bytes;
}

[[gnu::noinline]] size_t Workspace::CountValues() const {
  return static_cast<size_t>(std::ranges::count_if(undo_, [this](const Undo& undo) {
    return undo.program < begun_ && undo.entry->type() != KeyType::kNone;
  }));
}

// Saves the entry's state before this program's first write.
[[gnu::flatten, gnu::noinline]] Workspace::Undo* Workspace::Save(Entry* entry) {
  if (entry->program == program_) return &undo_[entry->undo];
  const uint64_t last = std::exchange(entry->program, program_);
  const size_t last_undo = std::exchange(entry->undo, undo_.size());
  undo_.push_back({entry, entry->changed, std::exchange(entry->versions, {}), last, last_undo,
                   SentBytes(*entry)});
  return &undo_.back();
}

void Workspace::Write(Entry* entry, Versions&& versions) {
  Save(entry);
  entry->changed = true;
  entry->had_value = entry->had_value || !versions.empty();
  entry->versions = std::move(versions);
  entry->collection.reset();
}

Events* Workspace::BeginEvents(Entry* entry) {
  Undo* const undo = Save(entry);
  const bool is_first = !entry->events;
  if (is_first) entry->events = minter_ ? minter_(*entry) : EventsOfNobody(*entry);
  Events* const events = &*entry->events;
  if (undo->next == 0) {
    undo->next = events->next.counter;
    if (entry->sibling_state) undo->as_stored = entry->sibling_state->as_stored;
  }
  if (undo->object || undo->mark) return events;
  // Otherwise each small change of a large element would stay twice, and travel once.
  constexpr size_t kMostRewrittenBytes = 256 << 10;
  if (events->Journals() && events->journal->rewritten_bytes() > kMostRewrittenBytes)
    events->EndJournal(entry->object);
  if (events->Journals()) {
    undo->mark = events->journal->SetMark(entry->object, events->next.counter);
  } else if (may_fail_ || MayInterrupt(entry->object)) {
    undo->object = entry->object;
    if (!is_first) undo->events = entry->events;
  } else {
    meter_.set_can_undo(false);
  }
  return events;
}

Collection& Workspace::Read(Entry* entry, ElementKind kind) {
  if (!entry->collection || entry->collection->kind() != kind) {
    entry->collection = std::make_unique<Collection>(kind, entry->view, &entry->object);
    entry->collection->set_meter(&meter_);
  }
  return *entry->collection;
}

Collection& Workspace::Change(Entry* entry, ElementKind kind) {
  Events* const events = BeginEvents(entry);
  const bool open =
      entry->collection && entry->collection->kind() == kind && entry->collection->MayChange();
  if (std::exchange(entry->changed, false)) {
    // Without a minter this node is not the home, and the key may be there by now.
    if (!entry->object.context.empty() || !minter_) DeleteAll(0, &entry->object, events);
    entry->versions.clear();
  } else if (open) {
    return *entry->collection;
  }
  entry->collection = std::make_unique<Collection>(kind, entry->view, &entry->object, events);
  entry->collection->set_meter(&meter_);
  return *entry->collection;
}

void Workspace::Change(Entry* entry, const StringChange& change) {
  Events* const events = BeginEvents(entry);
  entry->changed = false;
  entry->versions.clear();
  entry->collection.reset();
  entry->joined.clear();
  ChangeString(change, &meter_, &entry->object, events);
}

}  // namespace cartwheel
