#include "cluster/repair/missed_writes.h"

#include <algorithm>

#include "cluster/links/object_batch.h"

namespace cartwheel {
namespace {

bool IsWrittenSince(const Object* object, int64_t since_ms) {
  return object != nullptr && object->LatestTime() != 0 &&
         static_cast<int64_t>(object->LatestTime() >> 16) >= since_ms;
}

}  // namespace

void MissedWrites::OnLost(const NodeStep& step, NodeId peer) {
  // A write that was on its way when the peer fell silent may not have arrived.
  const int64_t silent_us = step.now.mono_us - context_->liveness.HeardUs(peer);
  const int64_t since_ms =
      step.now.wall_ms - silent_us / 1000 - context_->options.replica_timeout_ms;
  const auto [known, fresh] = absences_.try_emplace(peer, Absence{since_ms});
  if (!fresh && known->second.given) known->second = {since_ms};
}

void MissedWrites::OnBegin(NodeId peer) {
  const auto absence = absences_.find(peer);
  if (absence != absences_.end() && absence->second.given) absences_.erase(absence);
}

std::string MissedWrites::Give(const MerkleTree& tree, NodeId peer, const Position& from,
                               const std::vector<TreeEntry>& leaves, TreeResponse* response) {
  std::string objects;
  const auto absence = absences_.find(peer);
  if (absence == absences_.end()) return objects;
  absence->second.given = true;
  const auto visit = [&](const Position&, ScannedRecord& met) {
    if (met.ByteSize() > kMostObjectBytes || context_->replica.IsStrict(met)) return true;
    if (!IsWrittenSince(met.Outline(), absence->second.since_ms)) return true;
    if (const auto record = met.Whole()) AppendObject(*record, &objects);
    return true;
  };
  WalkBudget budget{kMostBytes, SliceTimer(context_->options.stopwatch)};
  for (const TreeEntry& entry : leaves) {
    if (!tree.Has(TreeLevel::kMissed, entry.index)) continue;
    if (tree.Sum(TreeLevel::kMissed, entry.index) == entry.sum) continue;
    const Bucket leaf = *Bucket::FromNumber(entry.index);
    // The comparison deals with unreadable records.
    const auto stop =
        context_->replica.Walk(std::max(leaf.first(), from), leaf.last(), &budget, visit);
    if (!stop || !stop->has_value()) continue;
    response->more = true;
    response->next = **stop;
    break;
  }
  return objects;
}

}  // namespace cartwheel
