// CacheOp: a cache's extra rules for the quorums of one operation. If a replica lacks the key, it
// may have evicted a later version than the others show. So it vouches only for versions above its
// floor. A version counts if R replicas vouch for it; otherwise the key is a miss. See
// docs/decisions/0023-a-cache.md. It sends nothing.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "cluster/context/node_context.h"

namespace cartwheel {

class CacheOp {
 public:
  explicit CacheOp(NodeContext* context) : context_(context) {}

  // --- reading: keys are numbered from 0 ---
  void BeginReading(size_t keys, size_t needed, const Now& now);
  // A replica's answer for one key: NodeContext::FloorOf.
  void AddFloor(size_t key, uint64_t floor) { floors_[key].push_back(floor); }
  // A replica's answer for all keys: ConfirmResponse::floors.
  void AddFloors(std::string_view floors);
  // Whether no further replica could turn a miss into a hit.
  bool IsDecided() const;
  // Whether R replicas vouch for a version of that time.
  bool HasVouchers(size_t key, uint64_t time) const;
  bool Counts(size_t key, uint32_t db, const Object& version) const;
  // Stores a version that counts, even below this node's floor if that is safe.
  void BringBack(const KeyRef& key, const Object& version, const Now& now) const;

  // Another replica has this version of a key that the home lacks.
  void Offer(size_t key, Object&& version);
  // Leaves the home with a version that counts, or with none. Returns true if it has evicted one.
  bool Decide(size_t number, const KeyRef& key, const Now& now);

  // --- writing ---
  void NoteWritten(const Position& position, uint64_t time);
  // Whether the write has taken too long. A replica may then have evicted it, and brought back the
  // previous version.
  bool IsOverdue(const Now& now);
  // Notes the miss for each replica that has not stored the write.
  void EndWriting(const std::function<bool(NodeId)>& has_stored) const;

 private:
  NodeContext* context_;
  size_t needed_ = 0;
  int64_t began_ms_ = 0;
  absl::InlinedVector<absl::InlinedVector<uint64_t, 3>, 1> floors_;
  std::map<size_t, Object> offered_;
  absl::InlinedVector<Position, 1> written_;
  uint64_t written_time_ = 0;
  bool overdue_ = false;
};

}  // namespace cartwheel
