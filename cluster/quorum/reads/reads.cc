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

void Reads::Start(const NodeStep& step, uint64_t client, const ReadOperation& operation) {
  ++context_->counters.reads;
  // Only a tombstone tells EXEC that a missing key has come and gone.
  if (operation.watches) {
    context_->replica.erasing()->PauseUntil(step.now.mono_us +
                                            2000 * context_->timeouts.TombstoneAgeMs());
  }
  Begin(step, client, operation, true);
}

void Reads::ResumeDueBy(const NodeStep& step, int64_t mono_us) {
  for (const LeasedReads::Waiting& read : leased_.TakeDueBy(mono_us))
    Begin(step, read.client, read.operation, false);
}

void Reads::Begin(const NodeStep& step, uint64_t client, const ReadOperation& operation,
                  bool may_wait) {
  const ClientRead read{.key = context_->Locate(operation.key.db, operation.key.bytes),
                        .r = operation.r,
                        .bound = operation.bound,
                        .explain = operation.explain,
                        .peeks = operation.peeks,
                        .shows_uses = operation.peeks,
                        .may_wait = may_wait};
  const auto no_reply = [](std::string_view) -> const ProgramOutcome* { return nullptr; };
  ChooseWay(step, client, read, no_reply, [] { return false; });
}

void Reads::AskQuorum(const NodeStep& step, uint64_t client, const ClientRead& read, bool may_lease,
                      bool is_far) {
  batches_.SendBefore(step, read.key.position.slot);
  Operation* op = operations_->AllocateAt(step, OperationType::kRead, read.key.position);
  op->key.db = read.key.db;
  op->key.bytes = read.key.bytes;
  op->client = client;
  op->r = context_->ROf(read.r);
  op->explain = read.explain;
  op->bound = read.bound;
  if (read.peeks) op->read.use = {.idle_s = UINT32_MAX};
  op->is_open_read = may_lease && !is_far;
  if (op->is_open_read) open_.AddAsking(op->position);
  if (is_far) batches_.far().Add(step, op);
  const ReadProgress progress = quorum_->Begin(step, op);
  repair_->LookAhead(op->read.merged_hash());
  AfterRead(step, op, progress);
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
bool Reads::TryReadAlone(const NodeStep& step, uint64_t client, const ClientRead& read) {
  const KeyRef& key = read.key;
  const uint8_t r = read.r != 0 ? read.r : context_->ring->r();
  if (r != 1 || read.explain) return false;
  const uint16_t slot = key.position.slot;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return false;
  StoredVersion version;
  if (!context_->replica.LoadSmall(key, &version)) return false;
  if (context_->waits.IsLarge(version.record_bytes) || version.record_bytes > read.bound.bytes())
    return false;
  // In a cache another replica may have a key that this one has evicted.
  const bool is_only_miss = version.hash == 0 && context_->ring->n() == 1;
  if (!is_only_miss && context_->FloorOf(key.position, version.hash, step.now) != 0) return false;
  ReadAnswer& answer = AddReadAnswer(step, client, version.sequence);
  answer.object = std::move(version.object);
  answer.use = context_->replica.Use(key, read.peeks);
  if (context_->ring->n() != 1 && !(read.peeks && context_->replica.is_cache()))
    repair_->CompareUnasked(step, key, {version.hash, {}, &answer.object}, 0);
  PrepareForClient(context_, step, {key.db, key.bytes}, &answer.object);
  return true;
}

void Reads::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  if (op->type == OperationType::kDelete) return deletions_->AfterRead(step, op, progress);
  if (progress != ReadProgress::kEnough) return End(step, op, progress);
  repair_->Repair(step, op, write_back_.RepairsPeers(*op));
  AfterWriteBack(step, op, write_back_.Begin(step, op));
}

void Reads::AfterWriteBack(const NodeStep& step, Operation* op, WriteBack::Next next) {
  if (next == WriteBack::Next::kWait) return;
  if (next == WriteBack::Next::kAnswer) return End(step, op, ReadProgress::kEnough);
  if (!batches_.far().Has(*op)) operations_->DropAlias(op);
  operations_->Renumber(op);
  AfterRead(step, op, quorum_->Begin(step, op));
}

void Reads::End(const NodeStep& step, Operation* op, ReadProgress progress) {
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
