// Collection, as a cursor or a walk reads it. The usual element is read where it lies, and is not
// decoded.
#include <algorithm>

#include "base/check.h"
#include "storage/collection/collection.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/element_number.h"

namespace cartwheel {

// --- the places of cursors

const ElementTable& Collection::Table(Order order) {
  if (Count() == 0) return nothing_;
  const Elements& elements = *object_->elements;
  return order == Order::kScore ? elements.OrderByScore(meter_) : *elements.Find(kind_);
}

[[gnu::noinline]] bool Collection::IsBare(const Cursor& cursor) const {
  if (cursor.is_dense_ || cursor.AtEnd()) return false;
  Work(kReadElementWork);
  return ElementAt(cursor.place_).entries.empty();
}

Collection::Cursor Collection::AtPlace(Order order, const ElementTable& table,
                                       ElementTable::Place place) {
  Cursor cursor(this, order, &table, place);
  while (!cursor.is_dense_ && IsBare(cursor)) cursor.place_ = table.After(cursor.place_);
  return cursor;
}

// Bare elements and expired fields have no rank.
bool Collection::RanksAreThoseOf(const ElementTable& table) const {
  return table.size() == Count();
}

[[gnu::flatten, gnu::noinline]] Collection::Cursor Collection::AtRank(size_t rank, Order order) {
  Cursor cursor = AtPlace(order, Table(order), {});
  cursor.Skip(rank);
  return cursor;
}

Collection::Cursor Collection::End() {
  const ElementTable& table = Table(Order::kName);
  return {this, Order::kName, &table, table.end()};
}

Collection::Cursor Collection::AtRandom(Random* random) {
  CHECK(Count() > 0);
  const ElementTable& table = Table(Order::kName);
  while (true) {
    Cursor cursor(this, Order::kName, &table, table.AtRank(random->Below(table.size())));
    if (!IsBare(cursor)) return cursor;
  }
}

size_t Collection::RankOf(const Cursor& cursor) {
  if (cursor.is_dense_) return cursor.table_->RankOf(cursor.place_);
  size_t rank = 0;
  for (Cursor at = First(cursor.order_); at.place_ != cursor.place_; at.Next()) ++rank;
  return rank;
}

Collection::Cursor Collection::AtHash(uint64_t hash) {
  const ElementTable& table = Table(Order::kName);
  return AtPlace(Order::kName, table, table.LowerBound({hash, {}}));
}

Collection::Cursor Collection::AtIdentifier(std::string_view identifier) {
  const ElementTable& table = Table(Order::kName);
  return AtPlace(Order::kName, table, table.LowerBound(KeyOf(kind_, identifier)));
}

Collection::Cursor Collection::AtScore(double score, std::string_view name) {
  const ElementTable& table = Table(Order::kScore);
  return AtPlace(Order::kScore, table, table.LowerBound({OrderOfScore(score), name}));
}

Collection::Cursor Collection::Find(std::string_view name, Order order) {
  const ElementTable& table = Table(order);
  const Element element = ElementOf(name);
  if (element.entries.empty()) return {this, order, &table, table.end()};
  const ElementKey key = order == Order::kName
                             ? KeyOf(kind_, name)
                             : ElementKey{OrderOfScore(ShownScore(element)), name};
  return {this, order, &table, table.LowerBound(key)};
}

// --- cursors

[[gnu::flatten, gnu::noinline]] void Collection::Cursor::Next() {
  collection_->Work(kReadElementWork);
  if (is_dense_ && place_.index + 1 < table_->blocks()[place_.block].count()) [[likely]] {
    ++place_.index;
    return;
  }
  do {
    place_ = table_->After(place_);
  } while (!is_dense_ && collection_->IsBare(*this));
}

void Collection::Cursor::Skip(size_t count) {
  if (is_dense_) {
    place_ = table_->Skip(place_, count);
  } else {
    for (; count > 0 && !AtEnd(); --count) Next();
  }
}

bool Collection::Cursor::Back() {
  collection_->Work(kReadElementWork);
  const ElementTable::Place before = place_;
  do {
    if (place_ == ElementTable::Place()) {
      place_ = before;
      return false;
    }
    place_ = table_->Before(place_);
  } while (!is_dense_ && collection_->IsBare(*this));
  return true;
}

[[gnu::flatten, gnu::noinline]] std::string_view Collection::Cursor::name() {
  const ElementKey key = table_->At(place_).key;
  if (order_ == Order::kScore) return key.rest;
  collection_->found_ = place_;
  return NameOf(collection_->kind_, key, &name_);
}

[[gnu::flatten, gnu::noinline]] std::string_view Collection::Cursor::value() {
  if (order_ == Order::kScore) return *collection_->Get(name());
  if (LoneEntry entry; ReadLoneEntry(table_->At(place_).data, &entry)) return entry.value;
  return collection_->Shown(collection_->ElementAt(place_));
}

[[gnu::flatten, gnu::noinline]] double Collection::Cursor::score() {
  // The order has the score, except for the sign of a zero.
  const double score = order_ == Order::kScore
                           ? ScoreOfOrder(table_->blocks()[place_.block].OrderAt(place_.index))
                           : 0;
  return score != 0 ? score : ScoreOf(value());
}

Dot Collection::Cursor::dot() const {
  return collection_->object_->elements->At(collection_->kind_, place_).entries.front().dot;
}

Insertion Collection::Cursor::inserted() const {
  if (LoneEntry entry; ReadLoneEntry(table_->At(place_).data, &entry)) return entry.inserted;
  return collection_->object_->elements->At(collection_->kind_, place_).Inserted();
}

int64_t Collection::Cursor::deadline_ms() const {
  return DeadlineOf(collection_->object_->elements->At(collection_->kind_, place_));
}

// --- small collections in one pass

[[gnu::noinline]] bool Collection::VisitUnordered(Elements::ScoreVisitor visit) {
  constexpr uint8_t kVisitsForAnOrder = 4;  // building it costs about as much
  if (Count() == 0) return true;
  const Elements& elements = *object_->elements;
  if (elements.FindScores() != nullptr || elements.Find(kind_)->blocks().has_shelves() ||
      unordered_visits_ == kVisitsForAnOrder)
    return false;
  ++unordered_visits_;
  Work(Count() * kCompareWork);
  elements.ForEachScore(visit);
  return true;
}

[[gnu::flatten, gnu::noinline]] bool Collection::ListByInsertion(Fields* fields) {
  const ElementTable& table = Table(Order::kName);
  if (table.empty() || table.blocks().has_shelves() || object_->elements->file() != nullptr ||
      !RanksAreThoseOf(table))
    return false;
  const ElementBlock block = table.blocks()[{}];
  const size_t count = block.count();
  for (size_t index = 0; index < count; ++index) {
    Work(kReadElementWork);
    const PackedElement element = block.At(index);
    LoneEntry entry;
    if (!ReadLoneEntry(element.data, &entry)) return false;
    fields->push_back({entry.inserted, element.key.rest, entry.value});
  }
  // Equal insertions keep their stored order.
  std::ranges::sort(*fields, [](const Field& a, const Field& b) {
    if (a.inserted.time != b.inserted.time) return a.inserted.time < b.inserted.time;
    if (a.inserted.counter != b.inserted.counter) return a.inserted.counter < b.inserted.counter;
    return a.name.data() < b.name.data();
  });
  return true;
}

}  // namespace cartwheel
