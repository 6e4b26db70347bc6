#include "server/execution/sync_tally.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

SyncTally::SyncTally(const UnsyncedWrites& writes, const KeyPlacement& placement, NodeId self,
                     bool has_disk, const SyncedCopies& wanted)
    : self_(self), has_disk_(has_disk), sloppy_(writes.sloppy()), w_(writes.least_w()) {
  for (Key& key : writes.Keys()) {
    const uint16_t slot = placement.SlotOf(key.db, key.bytes);
    keys_.push_back({std::move(key), slot});
  }
  const int64_t earlier = writes.synced_copies();
  if (wanted != SyncedCopies() && earlier > wanted.replicas) {
    earlier_copies_ = earlier;
  } else {
    for (const uint16_t slot : writes.Slots()) slots_.push_back({slot, earlier});
  }
  // Without writes, the reply tells how many replicas of some key can sync.
  if (keys_.empty() && slots_.empty()) {
    keys_.push_back({Key(), placement.SlotOf(0, ""), CausalContext()});
  }
}

SyncOperation SyncTally::Question(const ClusterState& state, const Ring& ring) const {
  SyncOperation question;
  const auto ask = [&nodes = question.nodes](NodeId node) {
    if (!Contains(nodes, node)) nodes.push_back(node);
  };
  for (const KeyProof& proof : keys_) {
    question.keys.push_back(proof.key);
    std::ranges::for_each(ring.Replicas(proof.slot), ask);
  }
  for (const SlotProof& proof : slots_) {
    question.slots.push_back(proof.slot);
    std::ranges::for_each(ring.Replicas(proof.slot), ask);
  }
  if (sloppy_) std::ranges::for_each(state.members, ask, &Member::id);
  return question;
}

SyncTally::Witnesses SyncTally::WitnessesOf(uint16_t slot, const ClusterState& state,
                                            const Ring& ring,
                                            std::span<const SyncReport> reports) const {
  const auto replicas = ring.Replicas(slot);
  Witnesses witnesses;
  for (const SyncReport& report : reports) {
    if (Contains(replicas, report.node)) {
      witnesses.replicas.push_back(&report);
    } else if (sloppy_) {
      witnesses.fallbacks.push_back(&report);
    }
  }
  witnesses.silent = (sloppy_ ? std::ssize(state.members) : std::ssize(replicas)) -
                     std::ssize(witnesses.replicas) - std::ssize(witnesses.fallbacks);
  witnesses.w = std::min<int64_t>(w_, std::ssize(replicas));
  // A write of a strict database has a majority, whatever W is.
  for (const auto& [db, entry] : state.strict) {
    if (state.settings.keys.SlotOfAll(db) != slot) continue;
    witnesses.w = std::min(witnesses.w, std::ssize(replicas) / 2 + 1);
  }
  return witnesses;
}

// Others may go on writing the key. So the first proven context stays the goal. The later ones
// serve if the replicas have dropped a tombstone meanwhile.
void SyncTally::AddForKey(const Witnesses& witnesses, size_t index, KeyProof* proof) {
  std::optional<CausalContext> all;
  if (witnesses.silent < witnesses.w) {
    all.emplace();
    for (const SyncReport* report : witnesses.replicas) all->Join(report->contexts[index]);
    for (const SyncReport* report : witnesses.fallbacks) all->Join(report->contexts[index]);
  }
  if (!proof->needed) proof->needed = all;
  if (!proof->needed) return;
  for (const SyncReport* report : witnesses.replicas) {
    const CausalContext& held = report->contexts[index];
    if (!report->has_disk || Contains(proof->synced, report->node)) continue;
    if (held.Covers(*proof->needed) || (all && held.Covers(*all))) {
      proof->synced.push_back(report->node);
    }
  }
}

void SyncTally::AddForSlot(const Witnesses& witnesses, size_t index, SlotProof* proof) const {
  int64_t with_hints = 0;
  int64_t not_synced = witnesses.silent;
  for (const SyncReport* report : witnesses.fallbacks) {
    with_hints += report->sums[index] != 0 ? 1 : 0;
    not_synced += report->has_disk ? 0 : 1;
  }
  for (const SyncReport* report : witnesses.replicas) {
    not_synced += report->has_disk ? 0 : 1;
    if (!report->has_disk || Contains(proof->synced, report->node)) continue;
    int64_t outside = witnesses.silent + with_hints;
    bool equals_proven = false;
    for (const SyncReport* other : witnesses.replicas) {
      const bool is_same = other->sums[index] == report->sums[index];
      outside += is_same ? 0 : 1;
      equals_proven = equals_proven || (is_same && Contains(proof->synced, other->node));
    }
    if (outside < witnesses.w || equals_proven) proof->synced.push_back(report->node);
  }
  if (counts_hints_) not_synced -= std::min(witnesses.silent, with_hints);
  proof->least_copies = std::max(proof->least_copies, witnesses.w - not_synced);
}

void SyncTally::Add(const ClusterState& state, const Ring& ring,
                    std::span<const SyncReport> reports) {
  for (size_t index = 0; index < keys_.size(); ++index) {
    KeyProof& proof = keys_[index];
    const Witnesses witnesses = WitnessesOf(proof.slot, state, ring, reports);
    AddForKey(witnesses, index, &proof);
    if (evicts_) proof.least_copies = std::max(proof.least_copies, witnesses.w - witnesses.silent);
  }
  for (size_t index = 0; index < slots_.size(); ++index) {
    AddForSlot(WitnessesOf(slots_[index].slot, state, ring, reports), index, &slots_[index]);
  }
}

SyncedCopies SyncTally::Count(const Ring& ring) const {
  SyncedCopies least{1, INT64_MAX};
  const auto lower = [&](int64_t copies, bool may_be_local) {
    const int64_t local = has_disk_ && may_be_local && copies > 0 ? 1 : 0;
    least = {std::min(least.local, local), std::min(least.replicas, copies - local)};
  };
  for (const KeyProof& proof : keys_) {
    lower(std::max(std::ssize(proof.synced), proof.least_copies),
          Contains(proof.synced, self_) || !Contains(ring.Replicas(proof.slot), self_));
  }
  for (const SlotProof& proof : slots_) {
    lower(std::max(std::ssize(proof.synced), proof.least_copies), true);
  }
  if (earlier_copies_) lower(*earlier_copies_, true);
  return least;
}

}  // namespace cartwheel
