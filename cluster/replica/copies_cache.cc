// Copies, as a cache: the node may evict a copy. Whenever it evicts or declines a version, it
// raises the key's floor. cluster/cache/cache_watch.h defines the terms.
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/copies.h"
#include "storage/object_outline.h"

namespace cartwheel {

void Copies::SetEvicts(Evicts evicts) {
  evicts_ = std::max(evicts_, evicts);
  if (is_cache()) floors_.Allocate();
}

bool Copies::MayEvict(uint32_t db, const Object& object) const {
  return Caches(db) && (evicts_ == Evicts::kAll || KeyExpiryOf(object) != 0 || !HoldsValue(object));
}

bool Copies::MayEvict(const RecordView& record) const {
  if (!Caches(record.db)) return false;
  Object object;
  return evicts_ == Evicts::kAll ||
         (DecodeOutline(record.outline, &object) && MayEvict(record.db, object));
}

bool Copies::HoldsEvictable(const Position& position) const {
  if (!is_cache()) return false;
  const auto record = RecordAt(position);
  return record && MayEvict(record->key.db, record->object);
}

void Copies::Evict(const Position& position, std::vector<Key>* evicted) {
  if (auto record = RecordAt(position)) {
    auto& [key, object, version_hash] = *record;
    floors_.NoteEvicted(Floors::CellOf(position), object.LatestTime());
    const auto flushed_before = since_flush_.FlushOf(key.db);
    if (HoldsValue(object) && !AllFlushed(object, flushed_before.value_or(0))) {
      if (flushed_before) {
        const bool expires = DueOf(object)[DueKind::kExpiry] != kNotDue;
        since_flush_.Add(key.db, position.slot, -1, -int{expires});
      }
      // No sweep will see the key expire, so clients must drop it from their caches now.
      if (notes_changes_) changes_.push_back({key, ~version_hash});
      if (evicted != nullptr) evicted->push_back(std::move(key));
    }
  }
  engine_->Drop(position);
}

bool Copies::IsStale(const Position& place, ScannedRecord record) const {
  if (IsHint(place) || floors_.StaleBefore(place) == 0) return false;
  const auto& head = record.Head();
  const Object* const object = head ? record.Outline() : nullptr;
  return object != nullptr && MayEvict(head->db, *object) &&
         object->LatestTime() < floors_.StaleBefore(place);
}

void Copies::GiveUp(const KeyRef& key, uint64_t time, uint64_t replaced) {
  // A fallback always adds a key note: it does not know whether the replica's version must stay.
  if (evicts_ == Evicts::kExpiring && key.hint_for != 0) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  } else if (evicts_ == Evicts::kExpiring) {
    NoteIfStaying(key, time);
  }
  if (replaced != 0) Drop(key, replaced);
  if (key.hint_for != 0) return miss_notes_.Add(key.hint_for, Floors::CellOf(key.position), time);
  floors_.NoteEvicted(Floors::CellOf(key.position), time);
}

void Copies::NoteIfStaying(const KeyRef& key, uint64_t time) {
  const auto record = RecordAt(key.position);
  if (record && !MayEvict(record->key.db, record->object)) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  }
}

}  // namespace cartwheel
