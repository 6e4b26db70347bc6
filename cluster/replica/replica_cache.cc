// Replica, as a cache: it keeps only the latest version of a key. It declines a version if it may
// have evicted a later one. cluster/cache/cache_watch.h defines the terms.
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

}  // namespace

void Replica::MakeRoom(std::vector<Key>* evicted) {
  while (const auto victim = engine()->NextVictim()) Evict(*victim, evicted);
}

bool Replica::SweepStale(uint32_t budget, Position* from) {
  std::vector<Position> stale;
  (void)engine()->ScanOutlines(*from, kLastPosition,
                               [&](const Position& position, ScannedRecord& met) {
                                 if (IsStale(position, met)) stale.push_back(position);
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
  if (key_notes()->Replaces(key.position, time)) {
    return {current.hash, current.sequence, current.record_bytes};
  }
  // If this node holds an evictable copy, it has acknowledged no later version of the key. So the
  // floor does not matter then.
  const bool is_latest = time > floors()->At(key.position) || !MayEvict(key.db, incoming) ||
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

void Replica::TakeKeyNote(const Position& position, uint64_t time) {
  key_notes()->Add(miss_notes()->NextNumber(), {position, time, false});
  const auto record = RecordAt(position);
  if (!record || !Caches(record->key.db) || record->object.LatestTime() >= time) return;
  Evict(position);
  floors()->NoteEvicted(Floors::CellOf(position), time);
}

size_t Replica::DropStaying(uint64_t time) {
  std::vector<Position> doubted;
  (void)engine()->ScanOutlines(
      {}, kLastPosition, [&](const Position& position, ScannedRecord& met) {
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

void Replica::BringBack(const KeyRef& key, const Object& object) {
  const auto head = Head(key);
  if (!head || head->hash != 0 || Refuses(true)) return;
  ++counters()->keys_brought_back;
  Store(key, object, VersionHash(key.position, object), 0, {});
}

}  // namespace cartwheel
