#include "cluster/requests/reads/read_repair.h"

namespace cartwheel {
namespace {

// Among this many quorum reads that find nothing, only one compares with the unasked replicas.
constexpr uint64_t kAbsentCompares = 8;

}  // namespace

void ReadRepair::Repair(const NodeStep& step, Operation* op) {
  const uint64_t hash = op->read.merged_hash();
  if (op->cache && (hash == 0 || op->read.use)) return;
  const bool evictable = op->cache && context_->replica.MayEvict(op->key.db, op->read.merged());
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
    ++context_->counters.read_repairs;
    if (replied.node == context_->self()) {
      // The answer rests on the other replicas' copies, so it does not wait for this write.
      (void)context_->local_writes.Merge(op->Ref(), Object(op->read.merged()), step.now);
      continue;
    }
    if (object.empty()) EncodeObject(op->read.merged(), &object);
    step.RequestWith(replied.node,
                     MergeRequest{.request = 0,
                                  .epoch = context_->epoch(),
                                  .stamp = context_->StampOf(step.now),
                                  .db = op->key.db,
                                  .key = op->key.bytes,
                                  .slot = op->slot()},
                     object);
  }
  if (holder != 0) CompareUnasked(step, op->Ref(), hash, holder, op);
}

void ReadRepair::CompareUnasked(const NodeStep& step, const KeyRef& key, uint64_t hash,
                                NodeId holder, const Operation* op) {
  if (hash == 0) {
    // A read quorum that overlaps every write quorum misses no acknowledged write.
    const bool saw_all = op != nullptr && op->r + context_->ring->w() > context_->ring->n();
    if (saw_all && !context_->random.Chance(1, kAbsentCompares)) return;
  } else if (compared_.Noted(hash, step.now.mono_us)) {
    return;
  }
  const auto failed = [&](NodeId node) { return op != nullptr && op->HasFailed(node); };
  for (const NodeId node : context_->ring->Replicas(key.position.slot)) {
    if (node == context_->self() && failed(node) && hash != 0) {
      // This node's copy was damaged. If the write fails too, a later read or repair tries again.
      (void)context_->local_writes.Merge(key, Object(op->read.merged()), step.now);
    }
    if (node == holder || node == context_->self() || !context_->liveness.IsAlive(node)) continue;
    const bool was_asked = op != nullptr && !failed(node) && op->FindAsked(node) != nullptr;
    if (was_asked) continue;
    step.Request(node, CompareRequest{.epoch = context_->epoch(),
                                      .have = hash,
                                      .holder = holder,
                                      .db = key.db,
                                      .key = key.bytes,
                                      .slot = key.position.slot});
  }
}

void ReadRepair::ShareUses(const NodeStep& step, const Operation& op) {
  Round& round = *op.round;
  if (op.hint_for != 0 || !round.AllHave(kReadonly) || round.AllHave(kPeeks)) return;
  for (const Workspace::Entry& entry : round.workspace.entries()) {
    const uint64_t hash = round.have[entry.number];
    if (hash == 0 || op.HasFailed(context_->self())) continue;
    const KeyRef key{round.places[entry.number], entry.key.db, entry.key.bytes};
    CompareUnasked(step, key, hash, context_->self(), &op);
  }
}

}  // namespace cartwheel
