// Replica, as a cache: it keeps only the latest version of a key, and may evict that. It declines a
// version if it may have evicted a later one. Whenever it evicts or declines a version, it raises
// the key's floor. cluster/cache/cache_watch.h defines the terms.
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

// Whether the delta's minter had exactly this copy before.
bool IsBaseOf(const Object& copy, const Object& delta) {
  CausalContext known = copy.context;
  known.Join(delta.context);
  return known == SeenIn(delta);
}

bool IsResultOf(NodeId node, const Object& version) {
  if (!MayUndo(version, kLatestTime)) return false;
  if (!HasCollection(version)) return version.siblings.front().dot.actor.node == node;
  return std::ranges::any_of(version.context.vector(),
                             [node](const auto& entry) { return entry.actor.node == node; });
}

}  // namespace

void Replica::SetEvicts(Evicts evicts) {
  evicts_ = std::max(evicts_, evicts);
  if (is_cache()) floors_.Allocate();
}

bool Replica::MayEvict(uint32_t db, const Object& object) const {
  return Caches(db) && (evicts_ == Evicts::kAll || KeyExpiryOf(object) != 0 || !HoldsValue(object));
}

uint64_t Replica::LatestTimeTaken() const {
  return std::max({latest_taken_, floors_.Highest(), clock_->last(), uint64_t{1}});
}

bool Replica::HoldsEvictable(const Position& position) const {
  if (!is_cache()) return false;
  const auto record = RecordAt(position);
  return record && MayEvict(record->key.db, record->object);
}

[[gnu::noinline]] void Replica::Evict(const Position& position, std::vector<Key>* evicted) {
  auto record = RecordAt(position);
  if (watcher_ != nullptr && !record) watcher_->OnDrop(position);
  if (record) {
    auto& [key, object, version_hash] = *record;
    // With the key, the watcher need not ask each of its indexes.
    if (watcher_ != nullptr) watcher_->OnChange({position, key.db, key.bytes});
    if (write_watcher_ != nullptr) write_watcher_->BeforeWrite({position, key.db, key.bytes});
    is_alone_ ? floors_.NoteEvicted(Floors::CellOf(position), object.LatestTime())
              : floors_.NoteDropped(position, object);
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

[[gnu::noinline]] bool Replica::IsStale(const Position& place, ScannedRecord record) const {
  if (IsHint(place) || floors_.StaleBefore(place) == 0 || floors_.IsConfirmed(place)) return false;
  const auto& head = record.Head();
  const Object* const object = head ? record.Outline() : nullptr;
  if (object == nullptr || !MayEvict(head->db, *object)) return false;
  const uint64_t time = object->LatestTime();
  return time < floors_.StaleBefore(place) ||
         (time < floors_.OwnStaleBefore(place) && IsResultOf(self_, *object));
}

void Replica::GiveUp(const KeyRef& key, const Object& version, uint64_t replaced) {
  const uint64_t time = version.LatestTime();
  // A fallback always adds a key note: it does not know whether the replica's version must stay.
  if (evicts_ == Evicts::kExpiring && key.hint_for != 0) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  } else if (evicts_ == Evicts::kExpiring) {
    NoteIfStaying(key, time);
  }
  if (replaced != 0) Drop(key, replaced);
  if (key.hint_for != 0) return miss_notes_.Add(key.hint_for, Floors::CellOf(key.position), time);
  floors_.NoteDropped(key.position, version);
}

// If one of the two versions would undo the other, this node keeps neither, and vouches for
// neither. The earlier one leaves the trace, so the successors of the later one are declined, too.
bool Replica::GiveUpIfUndone(const KeyRef& key, const StoredVersion& current,
                             const Object& incoming) {
  if (key.hint_for != 0) return false;
  uint64_t time = 0;
  if (current.hash == 0) {
    if (MayEvict(key.db, incoming)) time = floors_.UndoingTime(key.position, incoming);
    if (time == 0) return false;
  } else {
    const bool is_later = incoming.LatestTime() > current.object.LatestTime();
    const Object& later = is_later ? incoming : current.object;
    const Object& earlier = is_later ? current.object : incoming;
    if (!Undoes(later, earlier) || !MayEvict(key.db, later)) return false;
    time = later.LatestTime();
    GiveUp(key, earlier, current.hash);
  }
  floors_.NoteEvicted(Floors::CellOf(key.position), time + 1);
  return true;
}

void Replica::NoteIfStaying(const KeyRef& key, uint64_t time) {
  const auto record = RecordAt(key.position);
  if (record && !MayEvict(record->key.db, record->object)) {
    key_notes_.Add(miss_notes_.NextNumber(), {key.position, time, true});
  }
}

void Replica::MakeRoom(std::vector<Key>* evicted) {
  if (eviction_ == nullptr) return;
  while (const auto victim = eviction_->NextVictim()) Evict(*victim, evicted);
}

bool Replica::SweepStale(uint32_t budget, Position* from) {
  std::vector<Position> stale;
  (void)engine_->Scan(*from, kLastPosition, [&](const Position& position, ScannedRecord& met) {
    if (IsStale(position, met)) stale.push_back(position);
    *from = position;
    return --budget > 0;
  });
  for (const Position& position : stale) Evict(position);
  return budget == 0;
}

VersionHead Replica::KeepLatest(const KeyRef& key, StoredVersion&& current, Object&& incoming) {
  if (GiveUpIfUndone(key, current, incoming)) return {};
  const uint64_t time = incoming.LatestTime();
  const bool is_delta = incoming.elements && !LacksNothing(incoming, incoming);
  const uint64_t hash = is_delta ? 0 : VersionHash(key.position, incoming);
  if (std::pair(time, hash) <= std::pair(current.object.LatestTime(), current.hash)) {
    return {current.hash, current.sequence, current.record_bytes};
  }
  if (key_notes()->Replaces(key.position, time)) {
    return {current.hash, current.sequence, current.record_bytes};
  }
  // If this node holds an evictable copy, it has acknowledged no later version of the key. So the
  // floor does not matter then.
  const bool is_latest = time > floors()->At(key.position) || !MayEvict(key.db, incoming) ||
                         (current.hash != 0 && MayEvict(key.db, current.object));
  const bool lacks_chunks = IsChunked(incoming) && !incoming.elements;
  if (!is_latest || lacks_chunks || (is_delta && !IsBaseOf(current.object, incoming))) {
    GiveUp(key, incoming, current.hash);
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

void Replica::TakeKeyNote(const Position& position, uint64_t time) {
  key_notes()->Add(miss_notes()->NextNumber(), {position, time, false});
  const auto record = RecordAt(position);
  if (!record || !Caches(record->key.db) || record->object.LatestTime() >= time) return;
  Evict(position);
  floors()->NoteEvicted(Floors::CellOf(position), time);
}

size_t Replica::DropStaying(uint64_t time) {
  std::vector<Position> doubted;
  (void)engine_->Scan({}, kLastPosition, [&](const Position& position, ScannedRecord& met) {
    const auto& record = met.Head();
    const Object* const object = record && Caches(record->db) ? met.Outline() : nullptr;
    if (object != nullptr && !MayEvict(record->db, *object) && object->LatestTime() < time) {
      doubted.push_back(position);
    }
    return true;
  });
  for (const Position& position : doubted) Evict(position);
  return doubted.size();
}

bool Replica::BringBack(const KeyRef& key, const Object& object) {
  const auto head = Head(key);
  if (!head || head->hash != 0 || Refuses(true)) return false;
  if (floors_.UndoingTime(key.position, object) == object.LatestTime()) return false;
  ++counters_->keys_brought_back;
  Store(key, object, VersionHash(key.position, object), 0, {});
  return true;
}

void Replica::SetUse(const Position& position, KeyUse use) {
  if (eviction_ != nullptr) eviction_->SetUse(position, use);
}

bool Replica::HasRoomFor(uint64_t bytes) const {
  return eviction_ == nullptr || eviction_->HasRoomFor(bytes);
}

}  // namespace cartwheel
