// Replica, as a cache: it keeps only the latest version of a key, and may evict that. Whenever it
// gives up a version, it raises the key's floor (docs/decisions/0023-a-cache.md).
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"
#include "storage/collection/merge.h"
#include "storage/object_outline.h"

namespace cartwheel {
namespace {

// Whether the delta's minter had exactly this copy before.
bool IsBaseOf(const Object& copy, const Object& delta) {
  CausalContext known = copy.context;
  known.Join(delta.context);
  return known == SeenIn(delta);
}

}  // namespace

void Replica::SetEvicts(Evicts evicts) {
  evicts_ = std::max(evicts_, evicts);
  if (is_cache()) floors_.Allocate();
}

bool Replica::MayEvict(uint32_t db, const Object& object) const {
  return Caches(db) && (evicts_ == Evicts::kAll || KeyExpiryOf(object) != 0 || !HoldsValue(object));
}

bool Replica::MayEvict(const RecordView& record) const {
  if (!Caches(record.db)) return false;
  Object object;
  return evicts_ == Evicts::kAll ||
         (DecodeOutline(record.outline, &object) && MayEvict(record.db, object));
}

bool Replica::HoldsEvictable(const Position& position) const {
  if (!is_cache()) return false;
  const auto record = RecordAt(position);
  return record && MayEvict(*record);
}

std::optional<RecordView> Replica::RecordAt(const Position& position) const {
  const auto found = engine_->Get(position);
  if (!found || !found->has_value()) return std::nullopt;
  const auto record = ParseRecord((*found)->image);
  return record ? std::optional(*record) : std::nullopt;
}

void Replica::Evict(const Position& position, std::vector<Key>* evicted) {
  const auto record = RecordAt(position);
  Object object;
  if (record && DecodeOutline(record->outline, &object)) {
    floors_.NoteEvicted(Floors::CellOf(position), object.LatestTime());
    const auto flushed_before = since_flush_.FlushOf(record->db);
    if (record->has_value && !AllFlushed(object, flushed_before.value_or(0))) {
      if (flushed_before) since_flush_.Add(record->db, position.slot, -1);
      Key key{record->db, std::string(record->key)};
      // No sweep will see the key expire, so clients must drop it from their caches now.
      if (notes_changes_) changes_.push_back({key, ~record->version_hash});
      if (evicted != nullptr) evicted->push_back(std::move(key));
    }
  }
  engine_->Drop(position);
}

void Replica::MakeRoom(std::vector<Key>* evicted) {
  while (const auto victim = engine_->NextVictim()) Evict(*victim, evicted);
}

bool Replica::IsStale(const Position& place, const RecordView& record) const {
  if (IsHint(place) || floors_.StaleBefore(place) == 0) return false;
  Object object;
  return DecodeOutline(record.outline, &object) && MayEvict(record.db, object) &&
         object.LatestTime() < floors_.StaleBefore(place);
}

bool Replica::SweepStale(uint32_t budget, Position* from) {
  std::vector<Position> stale;
  (void)engine_->Scan(*from, kLastPosition, [&](const Position& position, std::string_view image) {
    const auto record = ParseRecord(image);
    if (record && IsStale(position, *record)) stale.push_back(position);
    *from = position;
    return --budget > 0;
  });
  for (const Position& position : stale) Evict(position);
  return budget == 0;
}

VersionHead Replica::KeepLatest(const KeyRef& key, StoredVersion&& current, Object&& incoming) {
  const uint64_t time = incoming.LatestTime();
  const bool is_delta = incoming.elements && !LacksNothing(incoming, incoming);
  const uint64_t hash = is_delta ? 0 : VersionHash(key.position, incoming);
  if (std::pair(time, hash) <= std::pair(current.object.LatestTime(), current.hash)) {
    return {current.hash, current.sequence, current.record_bytes};
  }
  if (key_notes_.Replaces(key.position, time)) {
    return {current.hash, current.sequence, current.record_bytes};
  }
  // A copy that obeys the floors is no older than any version of the key acknowledged here.
  const bool is_latest = time > floors_.At(key.position) || !MayEvict(key.db, incoming) ||
                         (current.hash != 0 && MayEvict(key.db, current.object));
  if (!is_latest || (is_delta && !IsBaseOf(current.object, incoming))) {
    GiveUp(key, time, current.hash);
    return {};
  }
  if (is_delta) {
    MergeInto(&current.object, std::move(incoming));
  } else {
    // If the new context lacks this node's dots, the node cannot continue counting.
    if (!incoming.context.Covers(current.object.context)) current.mark = 0;
    current.object = std::move(incoming);
  }
  const uint64_t stored = is_delta ? VersionHash(key.position, current.object) : hash;
  Touch(key);
  return {stored, Store(key, current.object, stored, current.mark, current), 0};
}

void Replica::GiveUp(const KeyRef& key, uint64_t time, uint64_t replaced) {
  // A fallback does not know what the replica holds.
  if (evicts_ == Evicts::kExpiring && key.hint_for != 0) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  } else if (evicts_ == Evicts::kExpiring) {
    NoteIfStaying(key, time);
  }
  if (replaced != 0) Drop(key, replaced);
  if (key.hint_for != 0) return miss_notes_.Add(key.hint_for, Floors::CellOf(key.position), time);
  floors_.NoteEvicted(Floors::CellOf(key.position), time);
}

void Replica::NoteIfStaying(const KeyRef& key, uint64_t time) {
  const auto record = RecordAt(key.position);
  if (record && !MayEvict(*record)) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  }
}

void Replica::TakeKeyNote(const Position& position, uint64_t time) {
  key_notes_.Add(miss_notes_.NextNumber(), {position, time, false});
  const auto record = RecordAt(position);
  Object object;
  if (!record || !Caches(record->db) || !DecodeOutline(record->outline, &object)) return;
  if (object.LatestTime() >= time) return;
  Evict(position);
  floors_.NoteEvicted(Floors::CellOf(position), time);
}

size_t Replica::DropStaying(uint64_t time) {
  std::vector<Position> doubted;
  (void)engine_->Scan({}, kLastPosition, [&](const Position& position, std::string_view image) {
    const auto record = ParseRecord(image);
    Object object;
    if (record && Caches(record->db) && DecodeOutline(record->outline, &object) &&
        !MayEvict(record->db, object) && object.LatestTime() < time) {
      doubted.push_back(position);
    }
    return true;
  });
  for (const Position& position : doubted) Evict(position);
  return doubted.size();
}

void Replica::BringBack(const KeyRef& key, const Object& object) {
  const auto head = Head(key);
  if (!head || head->hash != 0 || Refuses(true)) return;
  ++counters_->keys_brought_back;
  Store(key, object, VersionHash(key.position, object), 0, {});
}

}  // namespace cartwheel
