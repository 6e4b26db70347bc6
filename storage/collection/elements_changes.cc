// Elements, as one of them changes. The change works on bytes, so an edit and a rollback decode no
// usual element.
#include <algorithm>
#include <string>

#include "storage/collection/elements.h"
#include "storage/collection/journal.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {

[[gnu::flatten, gnu::noinline]] void Elements::Set(const Located& old, const Element& element,
                                                   Journal* journal) {
  constexpr size_t kUsualBytes = 127;
  const auto& [kind, key, place, before, old_data] = old;
  std::string own;
  ElementFacts next;
  if (!element.empty()) {
    std::string* const data = journal != nullptr ? journal->room() : &own;
    journal != nullptr ? data->clear() : own.reserve(kUsualBytes);
    EncodeElement(element, &actors_, data);
    next = FactsOf(kind, key, element, *data);
  }
  Make({kind, key, place, before.empty() ? ElementFacts() : FactsOf(kind, key, before, old_data),
        next},
       journal);
  if (next.has_cover) covers_.Join(element.cover);
}

void Elements::Set(ElementKind kind, const ElementKey& key, const Sought& old,
                   const ElementFacts& next, Journal* journal) {
  Make({kind, key, old.place, FactsOf(kind, key, old.data, actors_), next}, journal);
}

[[gnu::flatten, gnu::noinline]] void Elements::Make(const Change& change, Journal* journal) {
  if (!change.old.exists() && !change.next.exists()) return;
  if (journal == nullptr) return Store(change, nullptr);
  if (file_ != nullptr && file_->MayBeCold()) ReadDerivedPlaces(change);
  journal->Note(change.kind, change.key, change.old.data, change.next.data);
  Store(change, journal->file());
}

[[gnu::noinline]] void Elements::Restore(ElementKind kind, const ElementKey& key,
                                         std::string_view data, PageFile* file) {
  const ElementFacts old = FactsOf(kind, key, data, actors_);
  const Sought now = Seek(kind, key, {});
  // An interruption may have left the element without its place in a derived order.
  if (now.data == data && kind == ElementKind::kSortedSet)
    MoveScore(key.rest, *this, {}, data, file);
  if (now.data == data && kind == ElementKind::kHash)
    MoveDeadline(key.rest, 0, old.deadline_ms, file);
  Store({kind, key, now.place, FactsOf(kind, key, now.data, actors_), old}, file);
}

void Elements::Restore(const Summary& summary) {
  sum_ = summary.sum;
  earliest_ = summary.earliest;
  latest_ = summary.latest;
  actors_.Shorten(summary.actors);
  expires_ = summary.expires;
}

[[gnu::flatten, gnu::noinline]] void Elements::Store(const Change& change, PageFile* file) {
  const auto& [kind, key, found_at, old, next] = change;
  Group* group = FindGroup(kind);
  if (group == nullptr) {
    if (!next.exists()) return;
    group = InsertGroup(kind);
  }
  // No page may interrupt the change of the table once a derived order has changed.
  const bool must_read = found_at.index == ElementTable::kUnread && next.exists();
  const auto place = must_read ? group->table.ReadyFor(found_at, {key, next.data}) : found_at;
  if (old.exists()) Forget(group, old);
  if (kind == ElementKind::kSortedSet) MoveScore(key.rest, *this, old.data, next.data, file);
  if (kind == ElementKind::kHash && old.deadline_ms != next.deadline_ms)
    MoveDeadline(key.rest, old.deadline_ms, next.deadline_ms, file);
  if (kind == ElementKind::kExpiry) NoteExpiry(next.data);
  if (!next.exists()) {
    if (old.exists()) group->table.EraseAt(place, file);
    if (group->table.empty()) EraseGroup(group);
    return;
  }
  Note(group, next);
  group->table.PutAt(place, key, next.data, file);
}

[[gnu::noinline]] Elements::Group* Elements::InsertGroup(ElementKind kind) {
  const auto behind = std::ranges::upper_bound(groups_, kind, {}, &Group::kind);
  return &*groups_.insert(behind, {.kind = kind, .table = ElementTable({}, shape_)});
}

[[gnu::noinline]] void Elements::EraseGroup(const Group* group) {
  groups_.erase(groups_.begin() + (group - groups_.data()));
}

void Elements::Note(Group* group, const ElementFacts& element) {
  sum_ += element.hash;
  group->bare += element.is_bare ? 1 : 0;
  covered_ += element.has_cover ? 1 : 0;
  earliest_ = std::min(earliest_, element.earliest);
  latest_ = std::max(latest_, element.latest);
  expires_ = expires_ || element.expires;
}

void Elements::Forget(Group* group, const ElementFacts& element) {
  sum_ -= element.hash;
  group->bare -= element.is_bare ? 1 : 0;
  if (element.has_cover && --covered_ == 0) covers_.Clear();
}

[[gnu::flatten, gnu::noinline]] void Elements::NoteExpiry(std::string_view data) {
  LoneEntry entry;
  lone_expiry_ =
      ReadLoneEntry(data, &entry) ? LoneExpiry{entry.time, entry.expires_at_ms} : LoneExpiry();
}

// If a cold page interrupts this, nothing has changed yet. Undoing a change that has begun would
// have to wait for that page.
[[gnu::noinline]] void Elements::ReadDerivedPlaces(const Change& change) const {
  const bool is_member = change.kind == ElementKind::kSortedSet;
  const ElementTable* const table = is_member ? FindScores() : FindDeadlines();
  if (table == nullptr || (!is_member && change.kind != ElementKind::kHash)) return;
  const auto order_of = [&](const ElementFacts& element) -> std::optional<uint64_t> {
    if (is_member) return ScoreOrderOf(element.data);
    const auto deadline_ms = static_cast<uint64_t>(element.deadline_ms);
    return deadline_ms != 0 ? std::optional(deadline_ms) : std::nullopt;
  };
  const std::optional<uint64_t> from = order_of(change.old);
  const std::optional<uint64_t> to = order_of(change.next);
  if (from == to) return;
  if (from) (void)table->Find({*from, change.key.rest});
  if (!to) return;
  const ElementKey key{*to, change.key.rest};
  const ElementTable::Place place = table->Find(key);
  if (place.index == ElementTable::kUnread) (void)table->ReadyFor(place, {key, {}});
}

}  // namespace cartwheel
