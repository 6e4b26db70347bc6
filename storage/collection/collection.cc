#include "storage/collection/collection.h"

#include <absl/container/fixed_array.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/element_number.h"
#include "storage/collection/list_place.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "storage/collection/removal.h"
#include "storage/collection/roots.h"
#include "storage/shown.h"

namespace cartwheel {

namespace {

// A name may be a view of the elements, which a write moves.
class OwnName {
 public:
  explicit OwnName(std::string_view name) : bytes_(name.begin(), name.end()) {}
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  static constexpr size_t kUsualBytes = 64;
  absl::FixedArray<char, kUsualBytes> bytes_;
};

bool HasCounter(const Entry& entry) { return bool(entry.counter); }

// JSON tells 3.0 from 3. A sum is a float if one of the entries is.
[[gnu::noinline]] bool LacksPoint(const Sibling& sum, const Element& element) {
  const auto is_float = [](std::string_view text) {
    return ParseAmount(text) && text.find_first_of(".eE") != std::string_view::npos;
  };
  return sum.counter && sum.counter->Counts() && ParseAmount(sum.bytes) && !is_float(sum.bytes) &&
         std::ranges::any_of(element.entries, is_float, &Entry::value);
}

}  // namespace

Collection::Collection(ElementKind kind, const View& view, Object* object, Events* events)
    : kind_(kind), view_(view), object_(object), events_(events) {
  if (!object_->elements) return;
  const bool is_usual = object_->elements->FindDeadlines() == nullptr && !IsChunked(*object_);
  if (is_usual && SurelyAllLive(view, *object_->elements)) return;
  const int64_t expires_at_ms = KeyExpiryOf(*object_->elements);
  if (expires_at_ms != 0 && expires_at_ms <= view.wall_ms) {
    has_ended_ = true;
    ended_ms_ = expires_at_ms;
  } else if (object_->elements->latest() < view.flushed_before || IsChunked(*object_)) {
    has_ended_ = true;
  } else if (SomeMayHaveEnded(view, *object_->elements)) {
    if (events_ == nullptr) {
      own_ = *object_;
      object_ = &*own_;
    }
    ended_ms_ = DropEnded(view, object_, events_);
  }
  if (has_ended_ || !object_->elements || object_->elements->FindDeadlines() == nullptr) return;
  has_ended_ = ended_by_fields_ = HoldsOnlyExpiredFields();
  CountExpiredAgain();
}

bool Collection::LacksNothing() const { return cartwheel::LacksNothing(*object_, *object_); }

// Then one event may delete all. But it would also end an extension that only a cover names.
bool Collection::HoldsOnlyExpiredFields() const {
  const Elements& elements = *object_->elements;
  return HaveAllFieldsExpired(elements, view_.wall_ms) &&
         elements.size() ==
             elements.Count(ElementKind::kHash) + elements.Count(ElementKind::kExpiry) &&
         object_->Newest(view_) == nullptr && LacksNothing();
}

[[gnu::noinline]] void Collection::CountExpiredAgain() {
  const bool has_fields = kind_ == ElementKind::kHash && object_->elements && !has_ended_;
  expired_ = has_fields ? object_->elements->CountExpired(view_.wall_ms) : 0;
}

void Collection::Work(uint64_t work) const {
  if (meter_ == nullptr) return;
  meter_->Spend(work);
  if (meter_->IsOverdrawn()) Interrupt();
}

// --- one element

size_t Collection::Count() const {
  return object_->elements && !has_ended_ ? object_->elements->Count(kind_) - expired_ : 0;
}

Elements::Located Collection::Locate(std::string_view name) const {
  const ElementKey key = KeyOf(kind_, name);
  if (!object_->elements || has_ended_) return {kind_, key};
  Work(kReadElementWork);
  Elements::Located located = object_->elements->Locate(kind_, key, found_);
  NoteFound(located.place, located.data);
  return located;
}

std::string_view Collection::Seek(std::string_view name) const {
  const ElementKey key = KeyOf(kind_, name);
  if (!object_->elements || has_ended_) return {};
  Work(kReadElementWork);
  const auto [place, data] = object_->elements->Seek(kind_, key, found_);
  NoteFound(place, data);
  return data;
}

// A place at the index 0 may be the end.
void Collection::NoteFound(ElementTable::Place place, std::string_view data) const {
  if (!data.empty() || (place.index != 0 && place.index != ElementTable::kUnread)) found_ = place;
}

void Collection::LookAt(std::span<const std::string_view> names, size_t step) const {
  const BlockList* const blocks = object_->elements ? object_->elements->FindScattered() : nullptr;
  if (blocks == nullptr) return;
  std::array<uint64_t, BlockList::kMostLookedAhead> orders;
  size_t count = 0;
  for (; count < orders.size() && count * step < names.size(); ++count)
    orders[count] = KeyOf(kind_, names[count * step]).order;
  blocks->LookAhead(std::span(orders).first(count));
}

[[gnu::noinline]] Element Collection::ElementIn(std::string_view data) const {
  Element element;
  if (data.empty()) return element;
  object_->elements->Read(data, &element);
  KeepShown(&element);
  return element;
}

Element Collection::ElementAt(ElementTable::Place place) const {
  return ElementIn(object_->elements->Find(kind_)->At(place).data);
}

Element Collection::ShownOf(Element element) const {
  KeepShown(&element);
  return element;
}

void Collection::KeepShown(Element* element) const {
  if (kind_ == ElementKind::kHash && (expired_ > 0 || element->entries.size() > 1))
    KeepShownEntries(view_.wall_ms, element);
  if (element->IsBare()) element->entries.clear();
}

// A write goes on from tombstones as from the number 0, so it keeps their cuts.
Element Collection::ReplacedOf(const Element& element) const {
  return element.IsBare() ? element : ShownOf(element);
}

std::string_view Collection::Shown(const Element& element) {
  if (!MayAddUp(element)) return element.entries.front().value;
  if (kind_ == ElementKind::kSortedSet) return room_ = BytesOfScore(ShownScore(element));
  const Sibling number = NumberOf(kind_, element);
  room_ = number.bytes;
  if (kind_ == ElementKind::kJson && LacksPoint(number, element)) room_ += ".0";
  return room_;
}

[[gnu::flatten, gnu::noinline]] std::optional<std::string_view> Collection::Get(
    std::string_view name) {
  const std::string_view data = Seek(name);
  if (data.empty()) return std::nullopt;
  if (LoneEntry entry; expired_ == 0 && ReadLoneEntry(data, &entry) && !entry.is_tombstone)
    return entry.value;
  const Element element = ElementIn(data);
  if (element.entries.empty()) return std::nullopt;
  return Shown(element);
}

[[gnu::flatten, gnu::noinline]] bool Collection::Has(std::string_view name) const {
  const std::string_view data = Seek(name);
  if (data.empty()) return false;
  if (LoneEntry entry; expired_ == 0 && ReadLoneEntry(data, &entry)) return !entry.is_tombstone;
  return !ElementIn(data).entries.empty();
}

std::optional<double> Collection::GetScore(std::string_view name) {
  const auto bytes = Get(name);
  if (!bytes) return std::nullopt;
  return ScoreOf(*bytes);
}

// Prepares the rest of the key for a program's first write.
[[gnu::noinline]] void Collection::BeginWriting() {
  begun_ = true;
  CHECK(events_ != nullptr);
  if (std::exchange(has_ended_, false)) {
    found_.reset();
    DeleteAll(ended_ms_, object_, events_);
  }
  removed_expired_ = std::exchange(ended_by_fields_, false) || removed_expired_;
  EndValues(object_, events_);
  EndOtherKinds(kind_, object_, events_);
  // An EXPIRE that was concurrent with a DEL must not end the key's next life.
  if (Count() != 0 && (!IsRooted(kind_) || object_->elements->HasValue(kind_))) return;
  if (object_->context.empty()) return;
  if (object_->elements && !LacksNothing()) return;
  if (events_->notes_removals) {
    StartValue(object_, events_);
  } else if (expires_at_ms() != 0) {
    ChangeElement(ElementKind::kExpiry, {}, std::nullopt, object_, events_);
  }
}

// Deletes a key that has ended, for a sweep.
void Collection::Purge() {
  has_ended_ = begun_ = false;
  found_.reset();
  PurgeAll(ended_ms_, object_, events_);
  removed_expired_ = std::exchange(ended_by_fields_, false) || removed_expired_;
}

void Collection::Write(const Elements::Located& old, std::optional<Entry> entry) {
  CHECK(begun_ && (!entry || IsEntryOf(kind_, *entry)));
  Work(kWriteElementWork + old.key.rest.size());
  found_.reset();
  if (entry && !HangsOnRoot(kind_, old.key)) entry->expires_at_ms = expires_at_ms();
  const bool counts = expired_ > 0 || (entry && entry->deadline_ms > 0);
  if (expired_ > 0 && HasExpired(old.element, view_.wall_ms)) {
    // The new field must not take the expired one's place in the order.
    ChangeElement(old, std::nullopt, object_, events_);
    removed_expired_ = true;
    ChangeElement(kind_, old.key, std::move(entry), object_, events_);
  } else {
    ChangeElement(old, std::move(entry), object_, events_);
  }
  if (counts) CountExpiredAgain();
  if (kind_ == ElementKind::kSortedSet && object_->elements) object_->elements->OrderEarly();
}

// `old` is the element as it shows. The entry has the counter that it continues, and the time of
// that number's origin. `added` is for an increment.
[[gnu::noinline]] void Collection::Succeed(const Element& old, std::optional<Amount> added,
                                           Entry* entry) const {
  KeepCuts(old, events_->next, entry);
  if (!entry->counter) return;
  if (added) entry->counter->Add(events_->next, *added);
  if (entry->counter->has_cuts && entry->counter->parts.empty()) entry->counter = {};
}

// Within one round, one event for the same member, or field and value, is enough.
bool Collection::WasJustPut(const Element& old, std::string_view value, int64_t deadline_ms) const {
  if ((kind_ != ElementKind::kSet && kind_ != ElementKind::kHash) || events_->empty()) return false;
  if (old.entries.size() != 1 || (expired_ > 0 && HasExpired(old, view_.wall_ms))) return false;
  const Entry& entry = old.entries.front();
  return entry.value == value && !entry.counter && entry.deadline_ms == deadline_ms &&
         entry.written == 0 && events_->delta.context.Contains(entry.dot);
}

// A key that is only overwritten must shed its tombstones, too. A share of the writes does that.
static bool IsTurnToTrim(const Events& events) {
  constexpr uint64_t kWritesForATrim = 7;
  return events.notes_removals && events.next.counter % kWritesForATrim == 0;
}

[[gnu::flatten, gnu::noinline]] void Collection::Put(std::string_view name, std::string_view value,
                                                     int64_t deadline_ms) {
  const OwnName own_name(name);
  Begin();
  const Elements::Located old = Locate(own_name.view());
  if (WasJustPut(old.element, value, deadline_ms)) return;
  Entry entry;
  entry.deadline_ms = deadline_ms;
  entry.value = value;
  if (std::ranges::any_of(old.element.entries, HasCounter))
    Succeed(ReplacedOf(old.element), {}, &entry);
  Write(old, std::move(entry));
  if ((kind_ == ElementKind::kHash || kind_ == ElementKind::kSortedSet) && IsTurnToTrim(*events_))
    TrimTombstones(kind_, old.key, object_, events_);
}

void Collection::PutScore(std::string_view name, double score) { Put(name, BytesOfScore(score)); }

void Collection::PutNumber(std::string_view name, std::string_view value, std::string_view sum,
                           std::optional<Amount> amount) {
  const OwnName own_name(name);
  Begin();
  Entry entry;
  entry.value = value;
  const Elements::Located located = Locate(own_name.view());
  const Element old = ReplacedOf(located.element);
  entry.deadline_ms = DeadlineOf(old);
  if (amount && InRange(*amount) && ParseAmount(sum)) {
    if (!old.entries.empty()) {
      const Sibling number = NumberOf(kind_, old);
      entry.counter = CounterOf(number);
      if (entry.counter) entry.written = std::min(number.OwnOrigin().time, events_->time);
    } else {
      Counter counter = NewCounter(*object_, view_);
      counter.base = std::max(counter.base, static_cast<uint64_t>(ended_ms_));
      entry.counter = std::move(counter);
      entry.written = Entry::kFromNothing;
    }
  }
  Succeed(old, entry.counter ? amount : std::nullopt, &entry);
  Write(located, std::move(entry));
  if ((located.data.empty() && events_->notes_removals) || IsTurnToTrim(*events_))
    TrimTombstones(kind_, located.key, object_, events_);
}

void Collection::PutSum(std::string_view name, std::string_view sum, std::optional<Amount> amount) {
  PutNumber(name, sum, sum, amount);
}

void Collection::PutScoreSum(std::string_view name, double sum, std::optional<Amount> amount) {
  PutNumber(name, BytesOfScore(sum), TextOfScore(sum), amount);
}

[[gnu::flatten, gnu::noinline]] bool Collection::Remove(std::string_view name) {
  const OwnName own_name(name);
  const Elements::Located old = Locate(own_name.view());
  const bool is_usual = expired_ == 0 && old.element.entries.size() <= 1;
  if (is_usual ? old.element.IsBare() : ShownOf(old.element).entries.empty()) return false;
  Begin();  // the key has not ended, so this changes only the tables of other kinds
  if (Count() == 1) {
    found_.reset();
    RemoveLast(kind_, old.key, object_, events_);
    begun_ = false;  // the next write starts a new value
    const size_t expired = expired_;
    CountExpiredAgain();
    removed_expired_ = removed_expired_ || expired_ < expired;
  } else if (events_->notes_removals && std::ranges::any_of(old.element.entries, HasCounter)) {
    Write(old, TombstoneOf(kind_, old.element));
    TrimTombstones(kind_, old.key, object_, events_);
  } else {
    Write(old, std::nullopt);
  }
  return true;
}

// --- deadlines

std::optional<int64_t> Collection::GetDeadline(std::string_view name) const {
  const Element field = ElementOf(name);
  if (field.entries.empty()) return std::nullopt;
  return DeadlineOf(field);
}

// The entry keeps the number's base and parts, so that concurrent increments still add up.
void Collection::SetDeadline(std::string_view name, int64_t deadline_ms) {
  const OwnName own_name(name);
  Begin();
  const Elements::Located located = Locate(own_name.view());
  const Element old = ShownOf(located.element);
  CHECK(!old.entries.empty());
  const Entry& newest = old.entries.front();
  // Within one round, one event is enough.
  if (newest.deadline_ms == deadline_ms && events_->delta.context.Contains(newest.dot)) return;
  const Sibling shown = NumberOf(kind_, old);
  Entry entry;
  entry.value = shown.bytes;
  entry.counter = CounterOf(shown);
  entry.deadline_ms = deadline_ms;
  entry.written = std::min(shown.OwnOrigin().time, events_->time);
  // Succeed would drop a counter without parts, and the base with it.
  const auto has_parts = [](const Entry& one) {
    return one.counter && !one.counter->parts.empty();
  };
  if (std::ranges::any_of(old.entries, has_parts)) Succeed(old, {}, &entry);
  Work(entry.value.size());
  Write(located, std::move(entry));
}

int64_t Collection::FirstDeadline() const {
  if (kind_ != ElementKind::kHash || Count() == 0) return 0;
  const ElementTable* const deadlines = object_->elements->FindDeadlines();
  if (deadlines == nullptr || deadlines->size() == expired_) return 0;
  if (expired_ == 0) return object_->elements->FirstDeadline();
  return static_cast<int64_t>(deadlines->At(deadlines->AtRank(expired_)).key.order);
}

void Collection::RemoveExpired(size_t most) {
  if (has_ended_) {
    // If the key's own expiry has passed, its home asks all replicas before it deletes the key.
    const bool is_over = ended_by_fields_ || ended_ms_ == 0;
    if (is_over && object_->Newest(view_) == nullptr) Purge();
    return;
  }
  if (expired_ == 0) return;
  found_.reset();
  for (; most > 0 && expired_ > 0; --most, --expired_) {
    const std::string name(object_->elements->FindDeadlines()->At({}).key.rest);
    Work(kWriteElementWork + name.size());
    ChangeElement(kind_, KeyOf(kind_, name), std::nullopt, object_, events_);
  }
  removed_expired_ = true;
  if (!HoldsValue(*object_)) DeleteEmpty(object_, events_);
}

// --- lists

void Collection::PushBack(std::string_view value) {
  Begin();
  Cursor last = AtRank(std::max<size_t>(Count(), 1) - 1);
  Put(PlaceBehind(last.AtEnd() ? "" : last.name(), events_->time, events_->next), value);
}

void Collection::PushFront(std::string_view value) {
  Begin();
  Cursor first = First();
  Put(PlaceBefore(first.AtEnd() ? "" : first.name(), events_->time, events_->next), value);
}

void Collection::InsertBefore(const Cursor& next, std::string_view value) {
  if (next.AtEnd()) return PushBack(value);
  Cursor before = next;
  if (!before.Back()) return PushFront(value);
  Cursor behind = next;
  Put(PlaceBetween(before.name(), behind.name(), events_->next), value);
}

// --- the key

int64_t Collection::expires_at_ms() const {
  return object_->elements && !has_ended_ ? KeyExpiryOf(*object_->elements) : 0;
}

void Collection::DeleteIfOver() {
  found_.reset();
  if (has_ended_) return Purge();
  if (LacksTombstone(*object_)) return DeleteEmpty(object_, events_);
  const int64_t end_ms = RemnantsEndOf(*object_);
  if (end_ms != 0 && end_ms <= view_.wall_ms && (!AddsData(*object_) || LacksNothing())) Purge();
}

void Collection::SetExpiry(int64_t expires_at_ms) {
  Begin();
  SetKeyExpiry(expires_at_ms, object_, events_);
}

}  // namespace cartwheel
