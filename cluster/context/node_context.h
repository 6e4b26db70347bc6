// NodeContext: the state that the parts of one node share. Node owns it, and the parts point to it.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/api/effects.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/api/status_counters.h"
#include "cluster/context/catch_up.h"
#include "cluster/context/liveness.h"
#include "cluster/context/load_gauge.h"
#include "cluster/context/ring_clock.h"
#include "cluster/context/turn.h"
#include "cluster/context/witness.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/transit.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/node_options.h"
#include "cluster/ring/ring.h"
#include "commands/slicer.h"

namespace cartwheel {

using NodeList = absl::InlinedVector<NodeId, 8>;

// The answer to a write or a program of a cache, whose quorum needed fallbacks.
struct SloppyAnswer {
  uint16_t slot = 0;
  uint8_t w = 0;
  int64_t since_us = 0;
  Answer answer = {};
};

struct NodeContext {
  NodeContext(NodeOptions node_options, StorageEngine* engine, Births births)
      : options(std::move(node_options)),
        random(options.seed),
        liveness(options.id, options.node_timeout_ms * 1000),
        catch_up(options.id, options.may_have_lost),
        replica(options.id, engine, &clock, births,
                {options.siblings_warn, options.programs.siblings_max, options.object_max_bytes,
                 options.max_clock_skew_ms},
                &counters) {}

  NodeOptions options;
  StatusCounters counters;
  Random random;
  HybridClock clock;
  Liveness liveness;
  CatchUp catch_up;
  Replica replica;
  Transit transit;
  RingClock ring_clock;
  LoadGauge load;
  Witness witness;
  Slicer slicer{&options.programs};
  // Set while a ring is known.
  const ClusterState* state = nullptr;
  std::optional<Ring> ring;
  // While reads switch: the nodes that know of the switch and have finished their earlier work.
  std::vector<NodeId> switched;
  // Nodes that run no programs now, possibly including this one (cluster/requests/home_duty.h).
  std::vector<NodeId> off_duty;
  std::vector<NodeId> full_peers;  // their last ping said that their disk is full
  // Set while clients wait at this home. `changed` then collects the keys that others write.
  bool notes_changed = false;
  std::vector<Key> changed;
  bool wrote_left_over = false;  // since the last check
  // Of a cache (cluster/cache/cache_watch.h). Until then this node vouches for versions.
  int64_t informed_until_us = 0;
  // From then on, no write that an earlier run has acknowledged is still on its way.
  int64_t settled_us = 0;
  std::vector<SloppyAnswer> sloppy_answers;  // of this step, for cluster/cache/held_answers.h

  NodeId self() const { return options.id; }
  uint64_t epoch() const { return state->epoch; }
  uint64_t placement() const { return ring->placement_version(); }
  // The node refuses data that was delayed for longer. Tombstones outlive this time.
  int64_t OldestDataUs() const {
    return std::min<int64_t>(60'000, options.tombstone_min_age_ms / 2) * 1000;
  }

  int64_t ReplicaTimeoutUs() const { return options.replica_timeout_ms * 1000; }
  static constexpr int64_t kSyncUs = 1'000'000;  // the time allowed for a sync
  // Extra time to send and log a large value: 64 ms for each MiB.
  static constexpr size_t kSlowBytes = 1 << 20;
  static int64_t TransferUs(size_t bytes) {
    return bytes < kSlowBytes ? 0 : static_cast<int64_t>(bytes / 16);
  }
  // Replica::BytesBeside, if the record needs extra time or memory.
  size_t LargeBytesBeside(const KeyRef& key, const CausalContext& replaced) {
    return replica.BytesBeside(key, replaced, std::min(kSlowBytes, options.large_value_bytes));
  }

  // If the node is silent for this long, the coordinator asks another.
  int64_t PatienceUs(NodeId node) const {
    return std::max(liveness.PatienceUs(node), options.hedge_delay_ms * 1000);
  }

  // The request id is the time of sending, which the answer repeats.
  Ping MakePing(const Now& now) {
    return {.request = static_cast<uint64_t>(now.mono_us),
            .epoch = state == nullptr ? 0 : epoch(),
            .stamp = StampOf(now),
            .off_duty = IsOffDuty(self()),
            .full = !options.programs.in_memory && replica.engine()->Full()};
  }

  Stamp StampOf(const Now& now) { return {replica.births()->era(), now.mono_us}; }

  // Returns a new operation id, never 0.
  uint64_t NewOperation() {
    uint64_t id = 0;
    while (id == 0) id = random.Next();
    return id;
  }

  KeyRef Locate(uint32_t db, std::string_view key) const {
    return {PositionOf(db, key, state->settings.keys), db, key};
  }
  uint16_t SlotOf(const KeyName& key) const {
    return state->settings.keys.SlotOf(key.db, key.bytes);
  }
  // Whether a client could have named the key. Peers may send anything.
  static bool MayName(uint64_t db, std::string_view key) {
    return db < kMaxDatabases && key.size() <= kMaxKeyBytes;
  }
  View ViewOf(uint32_t db, const Now& now) const {
    return {now.wall_ms, state->flushed_before.empty() ? 0 : state->FlushedBefore(db)};
  }
  uint64_t SumOfSlot(uint16_t slot) {
    return replica.engine()->SumOfLeaves(slot * kBucketsPerSlot, (slot + 1U) * kBucketsPerSlot);
  }
  // Whether the node is a replica of the slot in either placement.
  bool Holds(uint16_t slot, NodeId node) const { return ring->Holds(slot, node); }
  // The replicas, and in motion those of the other placement.
  NodeList HoldersOf(uint16_t slot) const {
    const auto replicas = ring->Replicas(slot);
    NodeList holders(replicas.begin(), replicas.end());
    for (const NodeId node : ring->OtherReplicas(slot)) {
      if (!Contains(replicas, node)) holders.push_back(node);
    }
    return holders;
  }
  // Whether `is` holds for W of the slot's replicas, in each placement.
  template <typename Is>
  bool HasQuorum(uint16_t slot, const Is& is) const {
    const auto has = [&](std::span<const NodeId> replicas) {
      const auto count = static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), is));
      return count >= std::min<size_t>(ring->w(), replicas.size());
    };
    return has(ring->Replicas(slot)) && has(ring->OtherReplicas(slot));
  }
  bool Replicates(uint16_t slot, NodeId node) const { return Contains(ring->Replicas(slot), node); }
  // This node's answer does not count towards R.
  bool IsBehind(uint16_t slot) const {
    return catch_up.IsBehind(ring->Replicas(slot), WWithoutRemoved(slot));
  }
  // Whether this node is a cache, and must allow for what other nodes hold.
  bool SharesCache() const { return replica.is_cache() && state->members.size() > 1; }
  // This node vouches for the key's versions from that hybrid time on. `hash` is that of its copy.
  uint64_t FloorOf(const Position& position, uint64_t hash, const Now& now) const {
    if (!SharesCache()) return 0;
    if (now.mono_us >= informed_until_us) return UINT64_MAX;
    return hash != 0 ? 0 : replica.FloorAt(position);
  }
  // A peer's answer to a question for notes is a lease. It counts this long from the question on.
  int64_t LeaseUs() const { return 2 * ReplicaTimeoutUs(); }
  static constexpr int64_t kQuestionsPerLease = 5;
  // Returns an empty answer to fill. `sloppy_w` is the W of a write that needed fallbacks, or 0.
  Answer& AddAnswer(const Turn& turn, uint16_t slot, uint8_t sloppy_w) {
    if (sloppy_w == 0 || !SharesCache()) return turn.effects->answers.emplace_back();
    return sloppy_answers.emplace_back(SloppyAnswer{slot, sloppy_w, turn.now.mono_us}).answer;
  }
  // After so long a write has reached its replicas, or they get a note of it.
  int64_t SettleMs() const { return 4 * options.replica_timeout_ms; }
  bool MintsPlain(uint16_t slot) const {
    return catch_up.MintsPlain(ring->Replicas(slot), WWithoutRemoved(slot), liveness);
  }
  // Returns the first live node of the preference list, or its first node if none lives.
  NodeId FirstLive(uint16_t slot) const {
    const auto list = ring->PreferenceList(slot);
    for (const NodeId node : list) {
      if (liveness.IsAlive(node)) return node;
    }
    return list.front();
  }
  bool IsOffDuty(NodeId node) const { return Contains(off_duty, node); }
  // The home of the slot: the first live node of its preference list that is on duty.
  NodeId HomeOf(uint16_t slot) const {
    for (const NodeId node : ring->PreferenceList(slot)) {
      if (liveness.IsAlive(node) && !IsOffDuty(node)) return node;
    }
    return FirstLive(slot);
  }
  // While reads switch: the slot's old home, if it lives and has not reported that it stopped.
  // Otherwise 0.
  NodeId FirstBefore(uint16_t slot) const {
    if (ring->phase() != Phase::kSwitch) return 0;
    for (const NodeId node : ring->OtherReplicas(slot)) {
      if (!liveness.IsAlive(node) || IsOffDuty(node)) continue;
      return Contains(switched, node) ? 0 : node;
    }
    return 0;
  }
  // Returns the first replica that is down. A fallback keeps its hint for that one.
  NodeId FirstDown(uint16_t slot) const {
    const auto replicas = ring->Replicas(slot);
    for (const NodeId node : replicas) {
      if (!liveness.IsAlive(node)) return node;
    }
    return replicas.front();
  }

  // Whether a write must wait before this node mints it. If another node may have minted the write,
  // it must not wait (docs/decisions/0009-retried-writes.md).
  Slicer::Hold HoldOf(uint16_t slot, uint8_t attempt, const Now& now) const {
    return slicer.empty() || attempt != 0 ? Slicer::Hold() : slicer.HoldOf(slot, now.mono_us);
  }
  // Mints on this node's own copy, or on the one that it keeps for key.hint_for.
  Result<Minted> MintAt(KeyRef key, NewVersion&& version, const Now& now) {
    const View view = ViewOf(key.db, now);
    NoteChanged(key);
    if (!IsKept(&key)) return replica.Mint(key, std::move(version), view);
    if (auto room = RoomForHint(); !room) return tl::unexpected(room.error());
    return replica.MintKept(key, ring->Replicas(key.position.slot), std::move(version), view);
  }
  // Whether full disks leave too few nodes for W copies in the slot. A value would then only fill
  // the other disks.
  bool LacksRoom(uint16_t slot, uint8_t w) const {
    if (full_peers.empty()) return false;
    const auto with_room = std::ranges::count_if(ring->PreferenceList(slot), [this](NodeId node) {
      if (node == self()) return !replica.engine()->Full();
      return !Contains(full_peers, node) || !liveness.IsAlive(node);
    });
    return static_cast<size_t>(with_room) < std::min<size_t>(w, ring->Replicas(slot).size());
  }
  // Whether there is room for another hint. Always true for 0, the node's own copy.
  bool HasRoomFor(NodeId hint_for) const {
    return hint_for == 0 || replica.hints().bytes() < options.hints_max_bytes;
  }
  // Stores a program's result. The caller must have checked that there is room.
  Minted OverwriteAt(KeyRef key, StoredVersion&& current, Overwriting&& by, const Now& now) {
    if (IsKept(&key)) ++counters.hints_stored;
    return replica.Overwrite(key, std::move(current), std::move(by), ViewOf(key.db, now));
  }
  uint64_t RewriteAt(KeyRef key, StoredVersion&& current, const Now& now) {
    if (IsKept(&key)) ++counters.hints_stored;
    return replica.Rewrite(key, std::move(current), ViewOf(key.db, now));
  }
  Result<VersionHead> MergeAt(KeyRef key, Object&& object, const Now& now,
                              std::string_view encoded = {}) {
    if (IsKept(&key)) {
      if (auto room = RoomForHint(); !room) return tl::unexpected(room.error());
    }
    if (replica.Refuses(HoldsValue(object))) {
      ++counters.disk_full_refusals;
      return Error(ErrorCode::kFull, "no room on this node");
    }
    NoteChanged(key);
    return replica.Merge(key, std::move(object), ViewOf(key.db, now), encoded);
  }

 private:
  void NoteChanged(const KeyRef& key) {
    if (notes_changed) changed.push_back({key.db, std::string(key.bytes)});
  }
  // At least this many of a write's W copies are on nodes that are still members.
  size_t WWithoutRemoved(uint16_t slot) const {
    return ring->w() - std::min<size_t>(ring->w(), ring->RemovedOf(slot));
  }
  // Returns whether the write is a hint. It is not if this node has since become a replica.
  bool IsKept(KeyRef* key) {
    if (key->hint_for == 0) {
      // The sender may use another placement.
      if (!Holds(key->position.slot, self())) wrote_left_over = true;
      return false;
    }
    if (Holds(key->position.slot, self())) key->hint_for = 0;
    return key->hint_for != 0;
  }
  Result<void> RoomForHint() {
    if (replica.hints().bytes() >= options.hints_max_bytes) {
      ++counters.hints_refused;
      return Error(ErrorCode::kFull, "hints-max-bytes is reached");
    }
    ++counters.hints_stored;
    return {};
  }
};

}  // namespace cartwheel
