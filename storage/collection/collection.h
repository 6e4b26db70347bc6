// Collection: the elements of one key, as programs read and change them. A program asks for one
// element, or walks from a place in an order. It never holds all elements at once, so it does not
// depend on how they are stored.
//
//   Collection cart(ElementKind::kHash, view, &object, &events);
//   cart.Put("book", "1");
//   for (auto at = cart.First(); !at.AtEnd(); at.Next()) Use(at.name(), at.value());
//
// If an element has several entries, programs see the newest, or the number that they add up to.
// They see no field of a hash that has expired (storage/collection/deadlines.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "base/work_meter.h"
#include "storage/collection/events.h"
#include "storage/counter/amount.h"
#include "storage/object.h"

namespace cartwheel {

class Collection {
 public:
  // Without `events` the collection is read-only. With `events`, the constructor may end elements
  // that are flushed or have expired.
  Collection(ElementKind kind, const View& view, Object* object, Events* events = nullptr);
  ElementKind kind() const { return kind_; }
  bool MayChange() const { return events_ != nullptr; }
  // The meter counts the elements that are read and written. Any call may pause, or be
  // interrupted (storage/collection/interruption.h).
  void set_meter(WorkMeter* meter) { meter_ = meter; }

  // --- one element
  // Views last until the next call of the collection. You may pass one as a name, not as a value.
  size_t Count() const;
  bool Has(std::string_view name) const;
  std::optional<std::string_view> Get(std::string_view name);
  std::optional<double> GetScore(std::string_view name);
  // Only a field of a hash may have a deadline.
  void Put(std::string_view name, std::string_view value = {}, int64_t deadline_ms = 0);
  void PutScore(std::string_view name, double score);
  // Puts `sum`, which is `amount` more than the shown number. Additions on two sides of a network
  // partition add up. If `amount` is nothing, or the sum is no plain decimal, puts a plain value.
  // A field keeps its deadline.
  void PutSum(std::string_view name, std::string_view sum, std::optional<Amount> amount);
  void PutScoreSum(std::string_view name, double sum, std::optional<Amount> amount);
  // Removes an element, and the key with its last element. Returns false if it is not there.
  bool Remove(std::string_view name);

  // For a command on many elements, before it handles words[index]. Every `step`th word is a name.
  // Lets their searches wait for memory together.
  void LookAhead(std::span<const std::string_view> words, size_t index, size_t step = 1) const {
    if (index + step < words.size() && index / step % BlockList::kMostLookedAhead == 0)
      LookAt(words.subspan(index), step);
  }

  // --- the deadlines of a hash's fields
  // 0 if the field has no deadline, and nothing if it is not there.
  std::optional<int64_t> GetDeadline(std::string_view name) const;
  // The field must be there. 0: never.
  void SetDeadline(std::string_view name, int64_t deadline_ms);
  // The earliest of the fields that are there. 0 if none has one.
  int64_t FirstDeadline() const;
  // How many fields have expired, and are still stored.
  size_t CountExpired() const { return expired_; }
  // A sweep removes this many with one program.
  static constexpr size_t kSweptTogether = 1000;
  // Removes the earliest of those, and the key with the last field. Unlike other writes, it ends
  // no version of another type.
  void RemoveExpired(size_t most);
  // Whether a write has removed expired fields since the last call.
  bool TakeRemovedExpired() { return std::exchange(removed_expired_, false); }

  // --- what nodes knew when they wrote. Streams need it: a group must not skip an entry that comes
  // from the other side of a network partition.
  // All versions of an element, newest first.
  auto VersionsOf(std::string_view name) const { return ElementOf(name).entries; }
  // All events on the key that this replica has seen.
  const CausalContext& seen() const { return object_->context; }
  // Whether this replica has received every event on the key that it has heard of.
  bool LacksNothing() const;
  // The actor that mints this program's events. Requires MayChange().
  const Actor& minter() const { return events_->next.actor; }
  // The dot and the time of the next Put, for a name that no other event has. It counts as a write.
  std::pair<Dot, uint64_t> NextEvent() {
    Begin();
    return {events_->next, events_->time};
  }

  // --- one element of a list, whose name is its place (storage/collection/list_place.h)
  void PushBack(std::string_view value);
  void PushFront(std::string_view value);

  // --- all elements, in an order
  enum class Order : uint8_t {
    kName,   // by the hash of the name, or by identifier
    kScore,  // by score, then by name
  };

  // A place in an order. It lasts until the collection changes.
  class Cursor {
   public:
    bool AtEnd() const { return place_ == table_->end(); }
    void Next();
    // Moves this many elements further, or to the end.
    void Skip(size_t count);
    // At the first element, returns false and stays. From the end, moves to the last element.
    bool Back();

    // Views last until the next call of the collection or the cursor.
    std::string_view name();
    std::string_view value();
    double score();
    // The dot of the newest version.
    Dot dot() const;
    // Only in the order by name.
    Insertion inserted() const;
    int64_t deadline_ms() const;
    // The hash of the name, from which HSCAN continues. Several names may share it.
    uint64_t hash() const { return table_->At(place_).key.order; }
    // How many elements come before it in the order.
    size_t rank() const { return collection_->RankOf(*this); }

   private:
    friend class Collection;
    Cursor(Collection* collection, Order order, const ElementTable* table,
           ElementTable::Place place)
        : collection_(collection),
          order_(order),
          is_dense_(collection->RanksAreThoseOf(*table)),
          table_(table),
          place_(place) {}

    Collection* collection_;
    Order order_;
    bool is_dense_;  // the table has no element to skip
    const ElementTable* table_;
    ElementTable::Place place_;
    NameRoom name_;
  };

  Cursor First(Order order = Order::kName) { return AtRank(0, order); }
  // Behind the last element by name.
  Cursor End();
  // Returns the end if the rank is too high.
  Cursor AtRank(size_t rank, Order order = Order::kName);
  // False while some stored elements are hidden. AtRank and Skip then walk element by element.
  bool HasQuickRanks() { return RanksAreThoseOf(Table(Order::kName)); }
  // All elements are equally likely. There must be one. It needs no quick ranks.
  Cursor AtRandom(Random* random);
  // The first element whose hash is at least `hash`.
  Cursor AtHash(uint64_t hash);
  // The first element at or behind an identifier.
  Cursor AtIdentifier(std::string_view identifier);
  // The first element at or behind a score and a name.
  Cursor AtScore(double score, std::string_view name = {});
  // Inserts a list element before the cursor's. If the cursor is at the end, appends it.
  void InsertBefore(const Cursor& next, std::string_view value);
  // The element's place in an order, or the end if it is not there.
  Cursor Find(std::string_view name, Order order = Order::kName);

  struct Field {
    Insertion inserted;
    std::string_view name;
    std::string_view value;
  };
  using Fields = absl::InlinedVector<Field, 32>;
  // Lists a hash of one block in one pass, if each field has one entry. Otherwise returns false.
  // The views last until the collection changes.
  bool ListByInsertion(Fields* fields);

  // Calls visit(score, name) for all members of a small sorted set, in no order. Returns false
  // instead if the order by score is there, or is worth building. `visit` must not change the set.
  bool VisitUnordered(Elements::ScoreVisitor visit);

  // --- the key
  int64_t expires_at_ms() const;
  // Leaves a tombstone if the key has expired, or if no value is left of it.
  void DeleteIfOver();
  void SetExpiry(int64_t expires_at_ms);

 private:
  void Work(uint64_t work) const;
  void LookAt(std::span<const std::string_view> names, size_t step) const;
  // The name must outlive the result.
  Elements::Located Locate(std::string_view name) const;
  // The element's bytes. Empty if it is not there.
  std::string_view Seek(std::string_view name) const;
  void NoteFound(ElementTable::Place place, std::string_view data) const;
  Element ElementOf(std::string_view name) const { return ElementIn(Seek(name)); }
  Element ElementIn(std::string_view data) const;
  Element ElementAt(ElementTable::Place place) const;
  Element ShownOf(Element element) const;
  void KeepShown(Element* element) const;
  Element ReplacedOf(const Element& element) const;
  bool HoldsOnlyExpiredFields() const;
  void CountExpiredAgain();
  std::string_view Shown(const Element& element);
  const ElementTable& Table(Order order);
  // The place, or the next one whose element has entries.
  Cursor AtPlace(Order order, const ElementTable& table, ElementTable::Place place);
  bool IsBare(const Cursor& cursor) const;
  bool RanksAreThoseOf(const ElementTable& table) const;
  size_t RankOf(const Cursor& cursor);
  void Succeed(const Element& old, std::optional<Amount> added, Entry* entry) const;
  bool WasJustPut(const Element& old, std::string_view value, int64_t deadline_ms) const;
  void Begin() {
    if (!begun_) BeginWriting();
  }
  void BeginWriting();
  void Purge();
  void Write(const Elements::Located& old, std::optional<Entry> entry);
  void PutNumber(std::string_view name, std::string_view value, std::string_view sum,
                 std::optional<Amount> amount);

  const ElementKind kind_;
  const View view_;
  Object* object_;
  Events* const events_;
  WorkMeter* meter_ = nullptr;
  Boxed<Object> own_;       // a copy for `object_`, if it is read-only and some elements have ended
  bool has_ended_ = false;  // the whole key has ended; the first write deletes it
  int64_t ended_ms_ = 0;    // when the key or some of its elements ended
  bool begun_ = false;      // something was written
  size_t expired_ = 0;      // hidden fields
  bool ended_by_fields_ = false;  // the key has ended, because its last field has expired
  bool removed_expired_ = false;
  uint8_t unordered_visits_ = 0;
  // The place of the element that was found last, or of the one behind a missing name, until the
  // collection changes. A command often looks for an element, and then writes it.
  mutable std::optional<ElementTable::Place> found_;
  std::string room_;  // for a value that several entries add up to
  const ElementTable nothing_ = {};
};

}  // namespace cartwheel
