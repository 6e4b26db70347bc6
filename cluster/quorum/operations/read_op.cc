#include "cluster/quorum/operations/read_op.h"

#include <algorithm>
#include <utility>

#include "cluster/replica/undoing.h"
#include "storage/collection/liveness.h"

namespace cartwheel {

void ReadOp::Begin(const Position& position, uint8_t needed, uint8_t of_replicas, Evicts evicts) {
  position_ = position;
  needed_ = needed;
  of_replicas_ = of_replicas;
  evicts_ = evicts;
  behind_count_ = is_spoiled_ = is_undone_ = false;
  replied_.clear();
  ClearMerged();
}

void ReadOp::ClearMerged() {
  merged_hash_ = 0;
  merged_.context.Clear();
  merged_.siblings.clear();
  merged_.elements = {};
}

void ReadOp::AddUse(const KeyUse& noted) {
  if (!use) return;
  use = {std::min(use->idle_s, noted.idle_s), std::max(use->frequency, noted.frequency)};
}

void ReadOp::Add(const Replied& replied, Object&& object) {
  replied_.push_back(replied);
  const uint64_t hash = replied.hash;
  if (hash == 0 || hash == merged_hash_ || is_undone_) return;
  const bool keeps_latest = evicts_ != Evicts::kNothing;
  if (keeps_latest && merged_hash_ != 0) {
    const bool is_later = object.LatestTime() > merged_.LatestTime();
    const Object& later = is_later ? object : merged_;
    is_undone_ = Undoes(later, is_later ? merged_ : object) &&
                 (evicts_ == Evicts::kAll || KeyExpiryOf(later) != 0);
    if (is_undone_) return ClearMerged();
  }
  if (keeps_latest &&
      std::pair(object.LatestTime(), hash) < std::pair(merged_.LatestTime(), merged_hash_))
    return;
  if (merged_hash_ == 0 || keeps_latest) {
    merged_ = std::move(object);
    merged_hash_ = hash;
    return;
  }
  is_spoiled_ = is_spoiled_ || !TryMergeInto(&merged_, std::move(object));
  if (is_spoiled_) return ClearMerged();
  merged_hash_ = VersionHash(position_, merged_);
}

uint8_t ReadOp::answered() const {
  if (is_spoiled_) return 0;
  uint8_t all = 0;
  uint8_t with_version = 0;
  // If any key may be evicted, a miss needs no proof.
  bool replica = evicts_ == Evicts::kAll;
  for (const Replied& replied : replied_) {
    if (replied.behind && !behind_count_) continue;
    ++all;
    replica = replica || !replied.fallback;
    with_version += replied.hash != 0 ? 1 : 0;
  }
  return replica ? all : with_version;
}

void ReadOp::SetBehind(NodeId node) {
  for (Replied& replied : replied_) {
    if (replied.node == node && !replied.fallback) replied.behind = true;
  }
}

bool ReadOp::CountBehind() {
  behind_count_ = true;
  return std::any_of(replied_.begin(), replied_.end(),
                     [](const Replied& replied) { return replied.behind; });
}

bool ReadOp::AllReplicas() const {
  return std::count_if(replied_.begin(), replied_.end(), [](const Replied& replied) {
           return !replied.fallback && !replied.behind;
         }) >= of_replicas_;
}

bool ReadOp::HasReplied(NodeId node) const {
  return std::any_of(replied_.begin(), replied_.end(),
                     [&](const Replied& replied) { return replied.node == node; });
}

}  // namespace cartwheel
