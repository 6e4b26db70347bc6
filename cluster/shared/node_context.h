// NodeContext holds the objects that the parts of one node share, beside the known ring. Each of
// them guards its own state. NodeContext adds only questions that need several of them.
// Node owns it, as part of a FullContext, and the parts point to it.
#pragma once

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/feature.h"
#include "base/random.h"
#include "cluster/api/effects.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/api/status_counters.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/transit.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/node_options.h"
#include "cluster/shared/cache_trust.h"
#include "cluster/shared/catch_up.h"
#include "cluster/shared/fitness.h"
#include "cluster/shared/followers.h"
#include "cluster/shared/forgetting.h"
#include "cluster/shared/full_disks.h"
#include "cluster/shared/homes.h"
#include "cluster/shared/key_holds.h"
#include "cluster/shared/key_questions.h"
#include "cluster/shared/known_ring.h"
#include "cluster/shared/lazy_frames.h"
#include "cluster/shared/liveness.h"
#include "cluster/shared/load_gauge.h"
#include "cluster/shared/local_writes.h"
#include "cluster/shared/node_step.h"
#include "cluster/shared/other_sites.h"
#include "cluster/shared/ring_clock.h"
#include "cluster/shared/sloppy_answers.h"
#include "cluster/shared/timeouts.h"
#include "cluster/shared/transaction_gate.h"
#include "cluster/shared/waits.h"
#include "cluster/shared/witness.h"
#include "commands/program_call.h"
#include "commands/slicer.h"
#include "commands/work_sum.h"
#include "storage/collection/patch.h"
#include "storage/collection/pausing_work.h"
#include "storage/late_sets.h"

namespace cartwheel {

class RingSubscriptions;
class ExpiredEvents;
class Grants;
class HeldLeases;
class KeyUses;
class LinkGauge;
class LongTurns;
class Offers;
class Pulls;
class SegmentSender;

// Parts of higher rooms that many others call. A caller includes their headers itself.
struct HigherParts {
  LinkGauge& links;
  SegmentSender& segments;
  Offers& offers;
  Pulls& pulls;
  LongTurns& long_turns;
  RingSubscriptions& audience;
  ExpiredEvents& expired_events;
  Grants& grants;
  HeldLeases& leases;
  KeyUses& key_uses;
};

struct NodeContext : KnownRing, HigherParts {
  NodeContext(NodeOptions node_options, StorageEngine* engine, Births births,
              const HigherParts& parts)
      : HigherParts(parts),
        options(std::move(node_options)),
        random(options.seed),
        liveness(options.id, options.node_timeout_ms * 1000),
        catch_up(options.id, options.may_have_lost),
        replica(options.id, engine, &clock, births,
                {options.siblings_warn, options.programs.siblings_max, options.object_max_bytes,
                 options.max_clock_skew_ms},
                &counters),
        full_disks(options.id, engine, options.programs.in_memory, this, &liveness) {}
  NodeContext(const NodeContext&) = delete;
  NodeContext& operator=(const NodeContext&) = delete;

  NodeOptions options;
  Timeouts timeouts{&options};
  StatusCounters counters;
  Random random;
  HybridClock clock;
  Liveness liveness;
  CatchUp catch_up;
  Replica replica;
  KeyHolds holds;
  Waits waits{&options, &replica, &holds, &counters};
  LazyFrames lazy_frames;
  Transit transit;
  RingClock ring_clock;
  LoadGauge load;
  Witness witness;
  KeyQuestions key_questions;
  WorkSum work_sum;
  Slicer slicer{&options.programs};
  LocalWrites local_writes{&options, this, &replica, &counters};
  Homes homes{this, &liveness};
  FullDisks full_disks;
  Fitness fitness;
  CacheTrust cache_trust;
  SloppyAnswers sloppy_answers;
  // notify-keyspace-events, as it holds on this node. RingSubscriptions sets it.
  uint32_t event_flags = 0;
  OtherSites* other_sites = nullptr;
  TransactionGate transaction_gate;
  // This node has heard of a change. The members may need until then to decide it.
  int64_t undecided_until_us = 0;
  int64_t long_way_until_us = INT64_MIN;     // of the frames that this node has sent
  uint64_t applied_in_last_turn = 0;         // the engine's sequence at that turn's end
  std::function<int64_t()> unsent_since_us;  // UnsentSince
  Forgetting forgetting{&options, &timeouts, this};
  Followers followers;

  // The node may drop what has died by this time. A cache's followers need no tombstones.
  int64_t ForgetsUntilMs(const Now& now) const {
    const int64_t old_ms = now.wall_ms - timeouts.TombstoneAgeMs();
    return followers.Keeps(old_ms) && !replica.is_cache() ? followers.kept_from_ms() - 1 : old_ms;
  }
  // The answers that could leave in turns before this time have left the process.
  int64_t SentBeforeUs(const Now& now) const {
    return unsent_since_us ? std::min(now.mono_us, unsent_since_us()) : now.mono_us;
  }
  NodeId self() const { return options.id; }
  const ProbeListener& on_probe() const { return options.on_probe; }
  Slicing slicing() const { return {options.programs.slice_work, options.programs.pages}; }
  // About the largest string that the call makes, beyond those that are here in chunks.
  size_t MadeBytes(const ProgramCall& call) const {
    const size_t reach = ReachOf(call, options.programs);
    if (reach == 0) return 0;
    size_t open = 0;
    call.ForEachKey([&](const KeyName& key) {
      open = std::max(open, replica.OpenBytes(Locate(key.db, key.bytes).position));
    });
    return reach <= open + kMostPatchBytes && open != 0 ? 0 : reach;
  }
  // Replica::BytesBeside, if the record needs extra time or memory.
  size_t LargeBytesBeside(const KeyRef& key, const CausalContext& replaced) {
    return replica.BytesBeside(key, replaced, std::min(kSlowBytes, options.large_value_bytes));
  }

  // If the node is silent for this long, the coordinator asks another.
  int64_t PatienceUs(NodeId node) const {
    return std::max(liveness.PatienceUs(node), timeouts.HedgeUs());
  }

  // The request id is the time of sending, which the answer repeats.
  Ping MakePing(const Now& now) {
    Ping ping{.request = static_cast<uint64_t>(now.mono_us),
              .epoch = state == nullptr ? 0 : epoch(),
              .stamp = StampOf(now),
              .off_duty = homes.IsOffDuty(self()),
              .full = full_disks.TellsFull(),
              .release = options.release};
    forgetting.AddTo(&ping);
    return ping;
  }

  Stamp StampOf(const Now& now) { return {replica.births()->era(), now.mono_us}; }

  // Returns a new operation id, never 0.
  uint64_t NewOperation() {
    uint64_t id = 0;
    while (id == 0) id = random.Next();
    return MarkedOperation(id, false);
  }
  // The same for a plain SET that needs `w` copies.
  uint64_t NewOperationOfSet(uint16_t slot, uint8_t w) {
    return MarkedOperation(NewOperation(), WantsMajority(slot, w));
  }

  uint64_t SumOfSlot(uint16_t slot) { return replica.sums().SumOfSlots(slot, slot + 1U); }
  uint64_t SumOfPartition(uint32_t partition) const {
    return replica.sums().SumOfSlots(ring->FirstSlot(partition), ring->LastSlot(partition) + 1U);
  }
  // Whether this node's copies of all the slot's keys are those that gave that sum. A parked
  // message may bring a write that the asker's question must not overtake.
  bool HasSum(uint16_t slot, uint64_t sum) { return !waits.HasParked() && SumOfSlot(slot) == sum; }
  // Whether a question about keys carries the sums of their slots. The memory engine notes each
  // use of a key, so its nodes must look for the keys anyway.
  bool AsksBySums() const { return !options.programs.in_memory; }
  // Whether a lease may serve the read of a client that has asked for this R.
  bool MayLease(uint8_t wanted_r) const {
    return state->ReadLeaseUs() != 0 && wanted_r == 0 && ring->r() > 1;
  }
  // This node's answer does not count towards R.
  bool IsBehind(uint16_t slot) const {
    return catch_up.IsBehind(ring->Replicas(slot), WWithoutRemoved(slot));
  }
  // Whether this node is a cache, and must allow for what other nodes hold.
  bool SharesCache() const { return replica.is_cache() && state->members.size() > 1; }
  // This node vouches for the key's versions from that hybrid time on. `hash` is that of its copy.
  uint64_t FloorOf(const Position& position, uint64_t hash, const Now& now) const {
    if (!SharesCache()) return 0;
    if (!cache_trust.HasLeases(now.mono_us)) return UINT64_MAX;
    return hash != 0 ? 0 : replica.floors()->VouchesFrom(position);
  }
  bool MintsPlain(uint16_t slot) const {
    if (fitness.GivesWay()) return false;
    return catch_up.MintsPlain(ring->Replicas(slot), WWithoutRemoved(slot), liveness);
  }
  // Whether rounds that need `w` copies decide only with most of the slot's replicas.
  bool WantsMajority(uint16_t slot, uint8_t w) const {
    const size_t replicas = ring->Replicas(slot).size();
    return replicas > 1 && size_t{2} * w > replicas && Has(state->level, Feature::kVotes) &&
           !replica.is_cache();
  }
  uint8_t MajorityOf(uint16_t slot) const {
    return static_cast<uint8_t>(ring->Replicas(slot).size() / 2 + 1);
  }
  bool HasLiveMajority(uint16_t slot) const {
    const auto replicas = ring->Replicas(slot);
    const auto is_alive = [this](NodeId node) { return liveness.IsAlive(node); };
    return 2 * std::ranges::count_if(replicas, is_alive) > std::ssize(replicas);
  }
  // Whether peers vote on such rounds now.
  bool HasVoters(uint16_t slot, uint8_t w) const {
    return WantsMajority(slot, w) && HasLiveMajority(slot);
  }
  // Whether a SET's second version may be on its way. A write from another site gets none.
  bool AwaitsSecondVersion(const Object& object, const Now& now) const {
    return other_sites == nullptr &&
           cartwheel::AwaitsSecondVersion(object, now.wall_ms - 2 * options.replica_timeout_ms);
  }
  // Two homes cannot both win a vote. So if this one stalls, the first of the other two replicas
  // may run its programs at once. Returns 0 if they must wait.
  NodeId StandInFor(NodeId home, uint16_t slot, uint8_t w) const {
    const auto replicas = ring->Replicas(slot);
    if (replicas.size() != 3 || ring->in_motion() || !WantsMajority(slot, w) ||
        !Contains(replicas, home))
      return 0;
    NodeId first = 0;
    for (const NodeId node : replicas) {
      if (node != home && !liveness.IsPrompt(node)) return 0;
      if (node != home && first == 0 && !homes.IsOffDuty(node)) first = node;
    }
    return first;
  }
  bool IsFirstLiveReplica(uint16_t slot) const {
    return Replicates(slot, self()) && homes.FirstLive(slot) == self();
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
  // it must not wait (docs/internals/versions.md).
  Slicer::Hold HoldOf(uint16_t slot, uint8_t attempt, const Now& now) const {
    return slicer.empty() || attempt != 0 ? Slicer::Hold() : slicer.HoldOf(slot, now.mono_us);
  }

 private:
  // At least this many of a write's W copies are on nodes that are still members. W may have risen
  // since the write.
  size_t WWithoutRemoved(uint16_t slot) const {
    const size_t w = std::min<size_t>(ring->w(), state->lowest_w);
    return w - std::min<size_t>(w, ring->RemovedOf(slot));
  }
};

}  // namespace cartwheel
