#include "cluster/requests/reads/read_batches.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/messages/asked_key.h"
#include "cluster/requests/operations/client_answers.h"

namespace cartwheel {
namespace {

constexpr uint8_t kBatchR = 2;

// In a cache, a miss needs the floors of all replicas.
bool VouchesForCopy(const NodeContext& context, const KeyRef& key, uint64_t hash, const Now& now) {
  return hash != 0 && context.FloorOf(key.position, hash, now) == 0;
}

// Returns nothing if the answer must wait, is large, or says more than a FarVersion can.
std::optional<FarVersion> VersionForBatch(NodeContext* context, const Now& now, const FarKey& asked,
                                          const KeyRef& key, uint64_t stored) {
  const Position& place = key.position;
  if (context->waits.WouldPark(place)) return std::nullopt;
  if (!asked.wants_hash && context->replica.IsCold(place, Reach::kAll)) return std::nullopt;
  std::string_view object;
  const auto head = context->replica.Head(key, asked.wants_hash ? nullptr : &object);
  if (!head || head->sequence > stored || context->IsBehind(place.slot) ||
      context->FloorOf(place, head->hash, now) != 0)
    return std::nullopt;
  if (asked.wants_hash || head->hash == 0) return FarVersion{asked.offset, {}, head->hash};
  if (object.empty() || head->record_bytes > ReadBatches::kMostRecordBytes ||
      context->waits.IsLarge(head->record_bytes))
    return std::nullopt;
  return FarVersion{asked.offset, object};
}

}  // namespace

KeyRef ReadBatches::Batch::KeyOf(const Read& read) const {
  return {read.position, read.db, {bytes.data() + read.begin, read.key_bytes}};
}

std::string_view ReadBatches::Batch::ObjectOf(const Read& read) const {
  return {bytes.data() + read.begin + read.key_bytes, read.object_bytes};
}

// The first deadline that the batch's reads would have as operations.
int64_t ReadBatches::DueUs(const Batch& batch) const {
  const Timeouts& timeouts = context_->timeouts;
  return batch.started.mono_us + std::min(timeouts.HedgeUs(), timeouts.ReplicaUs());
}

bool ReadBatches::TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                         MakeReply reply) {
  const uint16_t slot = key.position.slot;
  Replica& replica = context_->replica;
  if (context_->ROf(r) != kBatchR) return false;
  if (replica.is_cache() && !context_->HasBatches()) return false;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return false;
  std::string_view object;
  const size_t most = std::min(kMostRecordBytes, context_->options.large_value_bytes);
  const auto head = replica.Head(key, &object);
  if (!head || head->record_bytes + key.bytes.size() > most) return false;
  // An open collection has no encoded object at hand.
  if (head->hash != 0 && object.empty()) return false;
  if (replica.is_cache() && !VouchesForCopy(*context_, key, head->hash, step.now)) return false;
  Batch* const batch = BatchFor(step.now, slot);
  if (batch == nullptr) return false;
  batch->reads.push_back({client, key.position, head->hash, head->sequence, key.db,
                          static_cast<uint32_t>(batch->bytes.size()),
                          static_cast<uint32_t>(key.bytes.size()),
                          static_cast<uint32_t>(object.size())});
  batch->bytes.append(key.bytes).append(object);
  Read& read = batch->reads.back();
  if (context_->AsksBySums()) read.slot_sum = context_->SumOfSlot(slot);
  const ProgramOutcome* const outcome = reply(object);
  // A command may show one element many times.
  if (outcome != nullptr && outcome->reply.size() <= 4 * kMostRecordBytes) {
    read.reply_bytes = static_cast<uint32_t>(outcome->reply.size());
    read.hits = static_cast<uint8_t>(outcome->hits);
    read.misses = static_cast<uint8_t>(outcome->misses);
    batch->bytes.append(outcome->reply);
  }
  replica.Touch(key);
  operations_->CountBatched(1);
  unsent_slots_.set(slot);
  if (batch->reads.size() == kMostReads) Send(step, batch);
  return true;
}

// Chooses the peer that ReadQuorum would ask. So a client's reads of one key reach the same
// replicas in their order, and a later read never finds an older version.
ReadBatches::Batch* ReadBatches::BatchFor(const Now& now, uint16_t slot) {
  const auto replicas = context_->ring->Replicas(slot);
  const auto peer = std::ranges::find_if(replicas, [this](NodeId node) {
    return node != context_->self() && context_->liveness.IsPrompt(node);
  });
  if (peer == replicas.end()) return nullptr;
  auto batch = batches_.rbegin();
  for (size_t left = unsent_; left > 0; ++batch) {
    if (batch->request != 0) continue;
    if (batch->peer == *peer) return &*batch;
    --left;
  }
  ++unsent_;
  Batch& begun = batches_.emplace_back();
  begun.peer = *peer;
  begun.started = now;
  begun.is_of_cache = context_->replica.is_cache();
  constexpr size_t kUsualReads = 32;
  constexpr size_t kUsualBytes = 4096;
  begun.reads.reserve(kUsualReads);
  begun.bytes.reserve(kUsualBytes);
  return &begun;
}

void ReadBatches::SendAll(const NodeStep& step) {
  if (far_.has_unsent()) far_.SendAll(step);
  for (auto batch = batches_.rbegin(); unsent_ > 0; ++batch) {
    if (batch->request == 0) Send(step, &*batch);
  }
}

void ReadBatches::Send(const NodeStep& step, Batch* batch) {
  std::string keys;
  Writer out(&keys);
  const bool has_sums = context_->AsksBySums();
  for (const Read& read : batch->reads) {
    AskedKey{read.db, batch->KeyOf(read).bytes, read.hash, read.position.slot, read.slot_sum}.Write(
        has_sums, &out);
  }
  out.Flush();
  batch->request = context_->NewOperation();
  if (--unsent_ == 0) unsent_slots_.reset();
  step.Request(batch->peer, SameRequest{batch->request, context_->epoch(), keys, has_sums});
}

bool ReadBatches::OnResponse(const NodeStep& step, NodeId from, const SameResponse& response) {
  const auto found = std::ranges::find(batches_, response.request, &Batch::request);
  if (found == batches_.end() || response.request == 0 || found->peer != from) return false;
  const Batch batch = std::move(*found);
  batches_.erase(found);
  operations_->CountBatched(-std::ssize(batch.reads));
  // Under a later placement, the peer may not belong to a quorum any more.
  const bool counts =
      response.placement <= context_->placement() && response.same.size() == batch.reads.size();
  for (const Read& read : batch.reads) repair_->LookAhead(read.hash);
  bool has_answered_all = true;
  for (size_t i = 0; i < batch.reads.size(); ++i) {
    if (counts && response.same[i] == 1 && TryAnswer(step, batch, batch.reads[i])) continue;
    GiveOperation(step, batch, i);
    has_answered_all = false;
  }
  return has_answered_all;
}

// Returns false if this node's copy is malformed.
bool ReadBatches::TryAnswer(const NodeStep& step, const Batch& batch, const Read& read) {
  if (read.reply_bytes != 0) {
    const char* const reply = batch.ObjectOf(read).end();
    step.effects->replies.Add({read.client, read.sequence, 0, read.hits, read.misses},
                              {reply, read.reply_bytes});
    if (read.hits != 0) ++context_->counters.reads_by_siblings[0];
  } else {
    Object& object = AddReadAnswer(step, read.client, read.sequence).object;
    if (read.hash != 0 && !DecodeIntactObject(batch.ObjectOf(read), &object)) {
      step.effects->answers.pop_back();
      return false;
    }
    PrepareForClient(context_, step, {read.db, batch.KeyOf(read).bytes}, &object);
  }
  context_->load.Note(step.now.mono_us - batch.started.mono_us, step.now.mono_us);
  repair_->CompareUnasked(step, batch.KeyOf(read), read.hash, batch.peer);
  return true;
}

// The operation is what it would be without a batch: its deadlines count from the batch's start.
void ReadBatches::GiveOperation(const NodeStep& step, const Batch& batch, size_t index) {
  const Read& read = batch.reads[index];
  const NodeStep then{batch.started, step.effects};
  Operation* const op = operations_->AllocateAt(then, OperationType::kRead, read.position);
  op->key = {read.db, std::string(batch.KeyOf(read).bytes)};
  if (!batch.is_of_cache) op->cache.reset();
  op->client = read.client;
  op->r = kBatchR;
  op->after = read.sequence;
  operations_->SetAlias(op, batch.request + index);
  quorum_->Resume(then, op, batch.peer, read.hash, batch.ObjectOf(read));
}

void ReadBatches::EndOverdue(const NodeStep& step) {
  if (NextDeadline() <= step.now.mono_us) EndDueBy(step, step.now.mono_us);
}

void ReadBatches::EndAll(const NodeStep& step) { EndDueBy(step, kNoDeadline); }

bool ReadBatches::Has(uint64_t request) const {
  return std::ranges::any_of(batches_, [request](const Batch& batch) {
    return batch.request != 0 && request - batch.request < batch.reads.size();
  });
}

void ReadBatches::EndDueBy(const NodeStep& step, int64_t mono_us) {
  SendAll(step);
  far_.UnfoldDueBy(step, mono_us);
  auto batch = batches_.begin();
  for (; batch != batches_.end() && DueUs(*batch) <= mono_us; ++batch) {
    operations_->CountBatched(-std::ssize(batch->reads));
    for (size_t i = 0; i < batch->reads.size(); ++i) GiveOperation(step, *batch, i);
  }
  batches_.erase(batches_.begin(), batch);
}

void ReadBatches::Forgive(int64_t us) {
  far_.Forgive(us);
  for (Batch& batch : batches_) batch.started.mono_us += us;
}

void AnswerSameRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                       NodeId from, const SameRequest& request) {
  struct Question {
    KeyRef key;
    uint64_t have;
    size_t index;
  };
  absl::InlinedVector<Question, ReadBatches::kMostReads> asked;
  absl::InlinedVector<Position, ReadBatches::kMostReads> places;
  Replica& replica = context->replica;
  // A version that is cold, or not stored yet, gets its own response, so that the others need not
  // wait.
  const Sequences reached = replica.disk().sequences();
  const bool trusts_sums = request.has_sums && reached.stored == reached.applied &&
                           !context->options.programs.in_memory && !replica.is_cache();
  std::string same;
  for (Reader in(request.keys); !in.done();) {
    const AskedKey key = AskedKey::Read(request.has_sums, &in);
    if (!in.ok() || !MayName(key.db, key.bytes) || same.size() == ReadBatches::kMostReads) {
      ++context->counters.messages_bad;
      return;
    }
    const bool is_same =
        trusts_sums && context->HasSum(key.slot, key.slot_sum) && !context->IsBehind(key.slot);
    if (!is_same) {
      asked.push_back(
          {context->Locate(static_cast<uint32_t>(key.db), key.bytes), key.have, same.size()});
      places.push_back(asked.back().key.position);
    }
    same.push_back(is_same ? 1 : 0);
  }
  replica.LookAhead(places);
  for (const auto& [key, have, index] : asked) {
    if (context->waits.WouldPark(key.position)) continue;
    const auto head = replica.Head(key);
    if (!head || head->hash != have || head->sequence > reached.stored ||
        context->IsBehind(key.position.slot))
      continue;
    if (replica.is_cache() && !VouchesForCopy(*context, key, have, step.now)) continue;
    same[index] = 1;
    replica.Touch(key);
  }
  step.Respond(from, SameResponse{request.request, context->placement(), same});
  for (const auto& [key, have, i] : asked) {
    if (same[i] != 0) continue;
    // This step has no frame of its own.
    service->OnRead({step.now, step.effects}, from,
                    {.request = request.request + i,
                     .epoch = request.epoch,
                     .have = have,
                     .db = key.db,
                     .key = key.bytes,
                     .slot = key.position.slot});
  }
}

void AnswerValuesRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                         NodeId from, const ValuesRequest& request) {
  absl::InlinedVector<FarKey, ValuesRequest::kMostKeys> asked;
  absl::InlinedVector<Position, ValuesRequest::kMostKeys> places;
  for (Reader in(request.keys); !in.done();) {
    const FarKey& key = asked.emplace_back(FarKey::Read(&in));
    if (!in.ok() || !MayName(key.db, key.bytes) || asked.size() > ValuesRequest::kMostKeys) {
      ++context->counters.messages_bad;
      return;
    }
    places.push_back(context->Locate(static_cast<uint32_t>(key.db), key.bytes).position);
  }
  context->replica.LookAhead(places);
  const uint64_t stored = context->replica.disk().sequences().stored;
  std::vector<ReadRequest> singles;
  std::string versions;
  Writer out(&versions);
  for (size_t i = 0; i < asked.size(); ++i) {
    const KeyRef key{places[i], static_cast<uint32_t>(asked[i].db), asked[i].bytes};
    if (const auto version = VersionForBatch(context, step.now, asked[i], key, stored)) {
      version->Write(&out);
      context->replica.Touch(key);
      continue;
    }
    singles.push_back({.request = request.request + asked[i].offset,
                       .epoch = request.epoch,
                       .db = key.db,
                       .key = key.bytes,
                       .slot = key.position.slot,
                       .wants_hash = asked[i].wants_hash});
  }
  out.Flush();
  if (!versions.empty())
    step.Respond(from, ValuesResponse{request.request, context->placement(), versions});
  for (const ReadRequest& single : singles) service->OnRead({step.now, step.effects}, from, single);
}

}  // namespace cartwheel
