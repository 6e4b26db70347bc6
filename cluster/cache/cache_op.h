// CacheOp has a cache's extra rules for the quorums of one operation. It sends nothing.
// cluster/cache/cache_watch.h defines the terms.
//
// A replica that lacks a key may have evicted a later version than the others hold. So it vouches
// only for versions at or above its floor. A read may return an evictable version only if R
// replicas vouch for it. Otherwise the read treats the key as missing.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "cluster/shared/node_context.h"
#include "storage/collection/parts.h"

namespace cartwheel {

class CacheOp {
 public:
  explicit CacheOp(NodeContext* context) : context_(context) {}

  // --- reading: keys are numbered from 0 ---
  void BeginReading(size_t keys, size_t needed, const Now& now);
  // Adds one replica's floor for one key (NodeContext::FloorOf).
  void AddFloor(size_t key, uint64_t floor) { floors_[key].push_back(floor); }
  // Adds one replica's floors for all keys (ConfirmResponse::floors).
  void AddFloors(std::string_view floors);
  // Whether R replicas vouch for every version of each key. Further floors then change nothing.
  bool IsDecided() const;
  // Whether R replicas vouch for a version of that time.
  bool HasVouchers(size_t key, uint64_t time) const;
  // Whether a read may return the version: it must stay, or R replicas vouch for it.
  bool MayReturn(size_t key, uint32_t db, const Object& version) const;
  // Stores a version that has passed MayReturn. A version below this node's floor is stored only if
  // the read has seen all writes of the key below that floor.
  void BringBack(const KeyRef& key, const Object& version, const Now& now) const;

  // Remembers another replica's version of a key that the home lacks. The latest one wins, unless
  // it undoes another.
  void Offer(size_t key, Object&& version);
  // Whether a miss note has come since the question, so that the home could not store an offer.
  bool NeedsNewAnswers(std::span<const Position> places);
  // Stores the offered version if it passes MayReturn. Then evicts the home's copy if programs must
  // not read it. Returns true if it has evicted the copy.
  bool Decide(size_t number, const KeyRef& key, const Now& now);
  // A fallback stores no version. If it is the home, its programs get the offered one from here.
  void TakeOffer(size_t number, const KeyRef& key, StoredVersion* version);

  // --- writing ---
  void NoteWritten(const Position& position, uint64_t time);
  // Whether the write has taken too long. A replica may then have evicted it, and stored the
  // previous version again.
  bool IsOverdue(const Now& now);
  // Adds a miss note for each replica that has not stored the write. If the write was overdue, adds
  // one for every replica.
  void EndWriting(const std::function<bool(NodeId)>& has_stored) const;

 private:
  std::optional<Object> TakeVouched(size_t number, uint32_t db);

  NodeContext* context_;
  size_t needed_ = 0;
  int64_t began_ms_ = 0;
  uint64_t raises_ = 0;  // Floors::raises then
  int repeats_ = 0;
  absl::InlinedVector<absl::InlinedVector<uint64_t, 3>, 1> floors_;
  std::map<size_t, std::optional<Object>> offered_;  // nothing: the offers are in conflict
  absl::InlinedVector<std::pair<Position, uint64_t>, 1> written_;  // each with its time
  uint64_t written_time_ = 0;                                      // the latest
  bool overdue_ = false;
};

}  // namespace cartwheel
