#include "cluster/quorum/reads/read_repair.h"

#include <utility>

#include "cluster/leases/key_uses.h"
#include "cluster/links/offers.h"

namespace cartwheel {
namespace {

// Among this many quorum reads that find nothing, only one compares with the unasked replicas.
constexpr uint64_t kAbsentCompares = 8;

}  // namespace

void ReadRepair::Repair(const NodeStep& step, Operation* op, bool spares_peers) {
  const uint64_t hash = op->read.merged_hash();
  if (op->cache && (hash == 0 || op->read.use)) return;
  const bool evictable = op->cache && context_->replica.MayEvict(op->key.db, op->read.merged());
  const bool is_young = IsYoung(step.now, op->read.merged().LatestTime());
  Rope object;
  NodeId holder = 0;
  for (const ReadOp::Replied& replied : op->read.replied()) {
    if (replied.fallback) continue;
    if (holder == 0 || replied.node == context_->self()) holder = replied.node;
    if (replied.hash == hash) continue;
    if (evictable && replied.hash == 0) {
      if (replied.node == context_->self())
        op->cache->BringBack(op->Ref(), op->read.merged(), step.now);
      continue;
    }
    context_->counters.read_repairs += is_young ? 0 : 1;
    // This node stores what it shows, or its client could see the older version next.
    if (replied.node == context_->self()) {
      // The newer version may be that of this node's own round, which the vote will store.
      if (context_->holds.IsHeld(op->position)) continue;
      // The answer rests on the other replicas' copies, so it does not wait for this write.
      (void)context_->local_writes.Merge(op->Ref(), Object(op->read.merged()), step.now);
      continue;
    }
    if (is_young || spares_peers) continue;
    if (object.empty()) context_->offers.Encode(op->Ref(), op->read.merged(), step.now, &object);
    step.RequestWith(replied.node,
                     MergeRequest{.request = 0,
                                  .epoch = context_->epoch(),
                                  .stamp = context_->StampOf(step.now),
                                  .db = op->key.db,
                                  .key = op->key.bytes,
                                  .slot = op->slot()},
                     object);
  }
  if (holder != 0) CompareUnasked(step, op->Ref(), {hash, {}, &op->read.merged()}, holder, *op);
}

uint64_t ReadRepair::TimeOf(const Found& found) {
  cell_.Clear();
  if (found.object != nullptr) return found.object->LatestTime();
  if (found.encoded.empty()) return 0;
  if (cell_.Skim(found.encoded)) return cell_.hybrid_time();
  cell_.Clear();
  Object object;
  return DecodeIntactObject(found.encoded, &object) ? object.LatestTime() : 0;
}

bool ReadRepair::IsDue(const Now& now, const Found& found, uint8_t r) {
  if (found.hash == 0) {
    // A read quorum that overlaps every write quorum misses no acknowledged write.
    const bool saw_all = r + context_->ring->w() > context_->ring->n();
    return !saw_all || context_->random.Chance(1, kAbsentCompares);
  }
  if (compared_.Has(found.hash, now.mono_us)) return false;
  if (std::exchange(has_forgotten_, false)) forgotten_ms_ = now.wall_ms;
  const uint64_t time = TimeOf(found);
  // A cache may replace all its keys within that time, so the others must hear of the use.
  const bool may_be_evicted =
      context_->replica.is_cache() && HybridClock::ToWall(time) <= forgotten_ms_;
  const bool is_young = IsYoung(now, time) && !may_be_evicted;
  if (!is_young) {
    compared_.Note(found.hash, now.mono_us);
  } else if (cell_.empty() && !found.encoded.empty()) {
    // Decoding it for each read would cost too much.
    compared_.Note(found.hash, now.mono_us, ComparedVersions::kSecondUs);
  }
  return !is_young;
}

void ReadRepair::ShareUse(const NodeStep& step, const Position& position, const Found& found) {
  if (IsDue(step.now, found, 1)) context_->key_uses.Add(step, position);
}

void ReadRepair::Compare(const NodeStep& step, const KeyRef& key, uint64_t hash, NodeId holder,
                         NodeId node) {
  if (node == holder || node == context_->self() || !context_->liveness.IsAlive(node)) return;
  const NodeStep sender{step.now, collects_ ? &collected_ : step.effects};
  sender.Request(node, CompareRequest{.epoch = context_->epoch(),
                                      .have = hash,
                                      .holder = holder,
                                      .db = key.db,
                                      .key = key.bytes,
                                      .slot = key.position.slot});
  sender.SetLazy(true);
}

void ReadRepair::CompareUnasked(const NodeStep& step, const KeyRef& key, const Found& found,
                                NodeId peer) {
  if (!IsDue(step.now, found, peer == 0 ? 1 : 2)) return;
  for (const NodeId node : context_->ring->Replicas(key.position.slot)) {
    if (node != peer) Compare(step, key, found.hash, context_->self(), node);
  }
}

void ReadRepair::CompareUnasked(const NodeStep& step, const KeyRef& key, const Found& found,
                                NodeId holder, const Operation& op) {
  const NodeId self = context_->self();
  if (op.HasFailed(self) && found.hash != 0 && context_->Replicates(key.position.slot, self)) {
    // This node's copy was damaged. If the write fails too, a later read or repair tries again.
    (void)context_->local_writes.Merge(key, Object(op.read.merged()), step.now);
  }
  if (!IsDue(step.now, found, op.r)) return;
  for (const NodeId node : context_->ring->Replicas(key.position.slot)) {
    if (op.HasFailed(node) || op.FindAsked(node) == nullptr)
      Compare(step, key, found.hash, holder, node);
  }
}

void ReadRepair::CompareOthers(const NodeStep& step, const KeyRef& key, const Found& found,
                               std::span<const NodeId> holders) {
  if (!IsDue(step.now, found, static_cast<uint8_t>(holders.size()))) return;
  for (const NodeId node : context_->ring->Replicas(key.position.slot)) {
    if (!Contains(holders, node)) Compare(step, key, found.hash, holders[0], node);
  }
}

void ReadRepair::SendComparisons(const NodeStep& step) {
  collects_ = false;
  Outbox& outbox = collected_.outbox;
  for (const Send& send : outbox.sends)
    step.effects->outbox.Add(send.to, false, 0, outbox.FrameOf(send));
  outbox.Clear();
}

void ReadRepair::ShareUses(const NodeStep& step, const Operation& op) {
  const RoundKeys& round = *op.round;
  if (op.hint_for != 0 || !round.OnlyReads() || round.AnyPeeks()) return;
  for (size_t i = 0; i < round.have.size(); ++i) {
    const uint64_t hash = round.have[i];
    if (hash == 0 || op.HasFailed(context_->self())) continue;
    const KeyRef key{round.places[i], round.KeyAt(i).db, round.KeyAt(i).bytes};
    CompareUnasked(step, key, {hash}, context_->self(), op);
  }
}

}  // namespace cartwheel
