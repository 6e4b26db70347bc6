#include "cluster/quorum/reads/reads.h"

#include <algorithm>
#include <utility>

#include "cluster/quorum/operations/client_answers.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

bool ReadVersion(NodeContext* context, Reader* in, FarVersion* version) {
  *version = FarVersion::Read(in);
  // An offer would make the message come again, with all its other versions.
  const bool is_sound = in->ok() && !IsOffer(version->object) && !IsPatch(version->object);
  context->counters.messages_bad += is_sound ? 0 : 1;
  return is_sound;
}

bool MayReadInBatch(const Operation& op) {
  return op.type == OperationType::kRead || op.type == OperationType::kDelete;
}

}  // namespace

void Reads::Start(const NodeStep& step, uint64_t client, ReadOperation&& operation) {
  ++context_->counters.reads;
  Begin(step, client, std::move(operation), true);
}

void Reads::ResumeDueBy(const NodeStep& step, int64_t mono_us) {
  for (LeasedReads::Waiting& read : leased_.TakeDueBy(mono_us))
    Begin(step, read.client, std::move(read.operation), false);
}

void Reads::Begin(const NodeStep& step, uint64_t client, ReadOperation&& operation, bool may_wait) {
  const KeyRef key = context_->Locate(operation.key.db, operation.key.bytes);
  if (TryReadAlone(step, client, operation, key)) return;
  const auto no_reply = [](std::string_view) -> const ProgramOutcome* { return nullptr; };
  const bool may_lease = !operation.explain && context_->MayLease(operation.r);
  const LeasedReads::Read read{.key = key,
                               .bound = operation.bound,
                               .peeks = operation.peeks,
                               .shows_uses = operation.peeks,
                               .may_wait = may_wait};
  if (may_lease && leased_.TryTake(step, client, read, no_reply)) return;
  if (!operation.explain && !operation.peeks &&
      batches_.TryAdd(step, client, key, operation.r, no_reply, operation.bound))
    return;
  const bool is_far = !operation.explain && batches_.far().IsFar(key.position.slot);
  if (is_far && !operation.peeks &&
      batches_.far().TryAdd(step, client, key, operation.r, operation.bound))
    return;
  batches_.SendBefore(step, operation.key);
  Operation* op = operations_->AllocateAt(step, OperationType::kRead, key.position);
  op->key = std::move(operation.key);
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->explain = operation.explain;
  op->bound = operation.bound;
  if (operation.peeks) op->read.use = {.idle_s = UINT32_MAX};
  op->is_open_read = may_lease && !is_far;
  if (op->is_open_read) open_.AddAsking(op->position);
  if (is_far) batches_.far().Add(step, op);
  const ReadProgress progress = quorum_->Begin(step, op);
  repair_->LookAhead(op->read.merged_hash());
  AfterRead(step, op, progress);
}

bool Reads::TryFarBatch(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                        ReplyBound bound) {
  FarReads& far = batches_.far();
  if (!far.IsFar(key.position.slot) || !far.TryAdd(step, client, key, r, bound)) return false;
  ++context_->counters.reads;
  return true;
}

void Reads::OnValuesResponse(const NodeStep& step, NodeId from, const ValuesResponse& response) {
  for (Reader in(response.versions); !in.done();) {
    FarVersion version;
    if (!ReadVersion(context_, &in, &version)) return;
    if (!batches_.far().TryTake(step, from, response, version))
      PassOnVersion(step, from, response.request, response.placement, version);
  }
}

// Gives an answer in a batch to its read, if that has an Operation.
void Reads::PassOnVersion(const NodeStep& step, NodeId from, uint64_t request, uint64_t placement,
                          const FarVersion& version) {
  Operation* const op = operations_->FindByAlias(request + version.offset);
  if (op == nullptr || !MayReadInBatch(*op)) return;
  ReadResponse own{.placement = placement, .object = version.object, .hash = version.hash};
  if (version.hash != 0) own.status = ReadStatus::kSame;
  if (!version.object.empty()) own.status = ReadStatus::kObject;
  AfterRead(step, op, quorum_->OnResponse(step, op, from, own));
}

void Reads::OnSameResponse(const NodeStep& step, NodeId from, const SameResponse& response) {
  if (batches_.OnResponse(step, from, response)) return;
  const ReadResponse same{.status = ReadStatus::kSame, .placement = response.placement};
  for (size_t i = 0; i < std::min(response.same.size(), ReadBatches::kMostReads); ++i) {
    if (response.same[i] != 1) continue;
    Operation* const op = operations_->FindByIdOrAlias(response.request + i);
    if (op == nullptr || !MayReadInBatch(*op)) continue;
    AfterRead(step, op, quorum_->OnResponse(step, op, from, same));
  }
  for (Reader in(response.others); !in.done();) {
    FarVersion version;
    if (!ReadVersion(context_, &in, &version)) return;
    PassOnVersion(step, from, response.request, response.placement, version);
  }
}

// With R = 1, a replica answers at once and needs no Operation.
bool Reads::TryReadAlone(const NodeStep& step, uint64_t client, const ReadOperation& operation,
                         const KeyRef& key) {
  const uint8_t r = operation.r != 0 ? operation.r : context_->ring->r();
  if (r != 1 || operation.explain) return false;
  const uint16_t slot = key.position.slot;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return false;
  StoredVersion version;
  if (!context_->replica.LoadSmall(key, &version)) return false;
  if (context_->waits.IsLarge(version.record_bytes) ||
      version.record_bytes > operation.bound.bytes())
    return false;
  // In a cache another replica may have a key that this one has evicted.
  const bool is_only_miss = version.hash == 0 && context_->ring->n() == 1;
  if (!is_only_miss && context_->FloorOf(key.position, version.hash, step.now) != 0) return false;
  ReadAnswer& answer = AddReadAnswer(step, client, version.sequence);
  answer.object = std::move(version.object);
  answer.use = context_->replica.Use(key, operation.peeks);
  if (context_->ring->n() != 1 && !(operation.peeks && context_->replica.is_cache()))
    repair_->CompareUnasked(step, key, {version.hash, {}, &answer.object}, 0);
  PrepareForClient(context_, step, operation.key, &answer.object);
  return true;
}

void Reads::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (op->type == OperationType::kDelete) return deletions_->AfterRead(step, op, progress);
  if (progress == ReadProgress::kEnough) repair_->Repair(step, op);
  if (op->is_open_read) leased_.EndOperation(*op);
  if (batches_.far().TryFinish(step, op, progress)) return operations_->Free(op);
  if (progress == ReadProgress::kEnough) {
    AnswerRead(step, op);
  } else if (op->refused_bytes != 0) {
    AnswerClient(context_, step, op, 0, RefusalOfRead(op->refused_bytes));
  } else {
    AnswerNoQuorum(context_, step, op, 'R');
  }
  operations_->Free(op);
}

void Reads::AnswerRead(const NodeStep& step, Operation* op) {
  const size_t siblings = op->read.merged().siblings.size();
  for (ReplicaAnswer& replica : op->replicas) {
    const Object& merged = op->read.merged();
    replica.different_elements = DifferentElements(
        HasCollection(merged) ? merged.elements : Boxed<Elements>(), replica.object.elements);
    replica.same = replica.object.context == op->read.merged().context &&
                   replica.object.siblings.size() == siblings && replica.different_elements == 0;
  }
  op->sloppy = !op->read.AllReplicas();
  ReadAnswer answer{op->read.TakeMerged(), std::move(op->replicas),
                    op->read.use.value_or(KeyUse())};
  PrepareForClient(context_, step, op->key, &answer.object);
  AnswerClient(context_, step, op, op->after, std::move(answer));
}

}  // namespace cartwheel
