#include "cluster/requests/reads/reads.h"

#include <algorithm>
#include <utility>

#include "cluster/requests/operations/client_answers.h"
#include "storage/collection/merge.h"
#include "storage/shown.h"

namespace cartwheel {

void Reads::Start(const NodeStep& step, uint64_t client, ReadOperation&& operation) {
  ++context_->counters.reads;
  if (TryReadAlone(step, client, operation)) return;
  Operation* op = operations_->Allocate(step, OperationType::kRead, std::move(operation.key));
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->explain = operation.explain;
  if (operation.peeks) op->read.use = {.idle_s = UINT32_MAX};
  const ReadProgress progress = quorum_->Begin(step, op);
  repair_->LookAhead(op->read.merged_hash());
  AfterRead(step, op, progress);
}

// With R = 1, a replica answers at once and needs no Operation.
bool Reads::TryReadAlone(const NodeStep& step, uint64_t client, const ReadOperation& operation) {
  const uint8_t r = operation.r != 0 ? operation.r : context_->ring->r();
  if (r != 1 || operation.explain) return false;
  const KeyRef key = context_->Locate(operation.key.db, operation.key.bytes);
  const uint16_t slot = key.position.slot;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return false;
  StoredVersion version;
  const size_t most = context_->options.large_value_bytes;
  if (!context_->replica.Load(key, &version, {}, most) || version.record_bytes > most) return false;
  // In a cache another replica may have a key that this one has evicted.
  const bool is_only_miss = version.hash == 0 && context_->ring->n() == 1;
  if (!is_only_miss && context_->FloorOf(key.position, version.hash, step.now) != 0) return false;
  const KeyUse use = context_->replica.Use(key, operation.peeks);
  UniteCounters(&version.object, context_->ViewOf(key.db, step.now));
  const size_t siblings = version.object.siblings.size();
  if (siblings > 0) ++context_->counters.reads_by_siblings[std::min<size_t>(siblings, 4) - 1];
  // An object is slow to move, so build the answer in place.
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = client;
  answer.after = version.sequence;
  auto& read = answer.result.emplace<ReadAnswer>();
  read.object = std::move(version.object);
  read.use = use;
  if (context_->ring->n() == 1 || (operation.peeks && context_->replica.is_cache())) return true;
  repair_->CompareUnasked(step, key, version.hash, context_->self(), nullptr);
  return true;
}

void Reads::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (progress == ReadProgress::kEnough) {
    repair_->Repair(step, op);
    AnswerRead(step, op);
  } else {
    AnswerNoQuorum(context_, step, op, 'R');
  }
  operations_->Free(op);
}

void Reads::AnswerRead(const NodeStep& step, Operation* op) {
  const size_t siblings = op->read.merged().siblings.size();
  for (ReplicaAnswer& replica : op->replicas) {
    replica.different_elements =
        DifferentElements(op->read.merged().elements, replica.object.elements);
    replica.same = replica.object.context == op->read.merged().context &&
                   replica.object.siblings.size() == siblings && replica.different_elements == 0;
  }
  op->sloppy = !op->read.AllReplicas();
  ReadAnswer answer{op->read.TakeMerged(), std::move(op->replicas),
                    op->read.use.value_or(KeyUse())};
  UniteTwins(&answer.object);
  UniteCounters(&answer.object, context_->ViewOf(op->key.db, step.now));
  const size_t shown = answer.object.siblings.size();
  if (shown > 0) ++context_->counters.reads_by_siblings[std::min<size_t>(shown, 4) - 1];
  AnswerClient(context_, step, op, op->after, std::move(answer));
}

}  // namespace cartwheel
