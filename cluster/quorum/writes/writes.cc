#include "cluster/quorum/writes/writes.h"

#include <utility>

#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/operations/client_answers.h"
#include "cluster/quorum/writes/tombstone.h"
#include "storage/given_context.h"

namespace cartwheel {

void Writes::Start(const NodeStep& step, uint64_t client, PutOperation&& operation) {
  ++context_->counters.writes;
  if (TryPutAlone(step, client, &operation)) return;
  Operation* op = operations_->Allocate(step, OperationType::kPut, std::move(operation.key));
  op->client = client;
  op->w = context_->WOf(operation.w);
  op->version.plain = !operation.context.has_value();
  if (operation.context) op->version.context = *std::move(operation.context);
  op->version.kind = operation.kind;
  op->version.bytes = std::move(operation.bytes);
  op->version.expires_at_ms = operation.expires_at_ms;
  op->version.replaces = std::move(operation.replaces);
  operations_->AllowTransfer(op, op->version.bytes.size());
  minting_->Begin(step, op);
}

// In a ring with N = 1, the replica answers at once and needs no Operation.
bool Writes::TryPutAlone(const NodeStep& step, uint64_t client, PutOperation* operation) {
  if (context_->ring->n() != 1 || context_->ring->in_motion()) return false;
  if (context_->other_sites != nullptr) return false;
  const KeyRef key = context_->Locate(operation->key.db, operation->key.bytes);
  if (!context_->Replicates(key.position.slot, context_->self())) return false;
  if (context_->HoldOf(key.position.slot, 0, step.now).waits) return false;
  if (operation->context && context_->LargeBytesBeside(key, *operation->context) > 0) return false;
  NewVersion version{.operation = context_->NewOperation(),
                     .attempt = 0,
                     .context = {},
                     .replaces = std::move(operation->replaces),
                     .plain = !operation->context.has_value(),
                     .kind = operation->kind,
                     .expires_at_ms = operation->expires_at_ms,
                     .bytes = std::move(operation->bytes)};
  if (operation->context) version.context = *operation->context;
  const uint64_t number = version.operation;
  auto minted = context_->local_writes.Mint(key, std::move(version), step.now);
  if (minted) {
    context_->expired_events.OnMet(step, operation->key, minted->expired_at_ms, context_->self());
    CausalContext& seen = operation->context ? *operation->context : minted->delta.context;
    if (operation->context) AddPutTo(minted->delta, number, &seen);
    step.effects->answers.push_back(
        {client, minted->sequence, PutAnswer{std::move(seen), minted->fresh}});
  } else {
    step.effects->answers.push_back({client, 0, std::move(minted.error())});
  }
  return true;
}

void Writes::Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation) {
  ++context_->counters.writes;
  Operation* op = operations_->Allocate(step, OperationType::kDelete, std::move(operation.key));
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->w = context_->WOf(operation.w);
  AfterRead(step, op, quorum_->Begin(step, op));
}

void Writes::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (progress == ReadProgress::kTooFew) {
    AnswerNoQuorum(context_, step, op, 'R');
    return operations_->Free(op);
  }
  op->read.found = IsAlive(op->read.merged(), context_->ViewOf(op->key.db, step.now));
  if (!op->read.found) context_->expired_events.OnRead(step, op->key, op->read.merged());
  // In a cache a miss does not prove that no replica has the key.
  if (!op->read.found && !op->cache) {
    AnswerClient(context_, step, op, op->after, DeleteAnswer{false});
    return operations_->Free(op);
  }
  op->version = TombstoneOver(context_->replica, op->read.TakeMerged(), op->cache != nullptr);
  CODE_PROBE_IF(context_, "quorum/deletion-spares-elements", !op->version.plain);
  operations_->DropAlias(op);
  minting_->Begin(step, op);
}

bool Writes::TryDelete(const NodeStep& step, const Confirmed& read) {
  cell_.Clear();
  if (!read.object.empty() && !cell_.ReadChecked(read.object)) return false;
  if (cell_.LiveAt(context_->ViewOf(read.key.db, step.now)))
    return batches_->TryAddDeletion(step, read, true);
  if (cell_.has_value() && context_->expired_events.AreWanted()) return false;
  // In a cache a miss does not prove that no replica has the key.
  if (context_->SharesCache()) return !cell_.empty() && batches_->TryAddDeletion(step, read, false);
  context_->load.Note(step.now.mono_us - read.began_us, step.now.mono_us);
  step.effects->answers.push_back({read.client, read.sequence, DeleteAnswer{false}});
  return true;
}

}  // namespace cartwheel
