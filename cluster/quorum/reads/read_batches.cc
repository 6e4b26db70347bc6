#include "cluster/quorum/reads/read_batches.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/leases/held_leases.h"
#include "cluster/messages/asked_key.h"
#include "cluster/quorum/operations/client_answers.h"
#include "cluster/quorum/operations/partners.h"

namespace cartwheel {
namespace {

constexpr uint8_t kBatchR = 2;
constexpr size_t kMostBatchBytes = 384 << 10;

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

// Returns the batch whose last read it is, or nullptr.
[[gnu::always_inline]] inline ReadBatches::Batch* ReadBatches::Add(const NodeStep& step,
                                                                   uint64_t client,
                                                                   const KeyRef& key, uint8_t r,
                                                                   ReplyBound bound, bool deletes) {
  const uint16_t slot = key.position.slot;
  Replica& replica = context_->replica;
  if (context_->ROf(r) != kBatchR) return nullptr;
  if (!context_->Replicates(slot, context_->self()) || context_->IsBehind(slot)) return nullptr;
  std::string_view object;
  const auto head = replica.SmallHead(key, &object);
  if (!head) return nullptr;
  // A DEL sends its cell to the minter.
  const size_t bytes = head->record_bytes + key.bytes.size();
  if (bytes > context_->options.large_value_bytes ||
      !(deletes ? bytes <= kMostRecordBytes : Suits(bytes, object, bound, &own_)))
    return nullptr;
  // An open collection has no encoded object at hand.
  if (head->hash != 0 && object.empty()) return nullptr;
  if (replica.is_cache() && !VouchesForCopy(*context_, key, head->hash, step.now)) return nullptr;
  if (std::exchange(unsent_bound_, bound) != bound) SendAll(step);
  Batch* const batch = BatchFor(step.now, slot);
  if (batch == nullptr) return nullptr;
  batch->reads.push_back({client, key.position, head->hash, head->sequence, key.db,
                          static_cast<uint32_t>(batch->bytes.size()),
                          static_cast<uint32_t>(key.bytes.size()),
                          static_cast<uint32_t>(object.size())});
  batch->bytes.append(key.bytes).append(object);
  if (context_->AsksBySums()) batch->reads.back().slot_sum = context_->SumOfSlot(slot);
  operations_->CountBatched(1);
  unsent_slots_.set(slot);
  return batch;
}

bool ReadBatches::TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                         MakeReply reply, ReplyBound bound) {
  Batch* const batch = Add(step, client, key, r, bound, false);
  if (batch == nullptr) return false;
  Read& read = batch->reads.back();
  read.is_open_read = context_->MayLease(r);
  if (read.is_open_read) open_->AddAsking(key.position);
  const ProgramOutcome* const outcome = reply(batch->ObjectOf(read));
  if (SuitsReply(outcome, {batch->bytes.data(), read.object_bytes})) {
    read.reply_bytes = static_cast<uint32_t>(outcome->reply.size());
    read.hits = static_cast<uint8_t>(outcome->hits);
    read.misses = static_cast<uint8_t>(outcome->misses);
    batch->bytes.append(outcome->reply);
  }
  context_->replica.Touch(key);
  if (batch->reads.size() == kMostReads || batch->bytes.size() >= kMostBatchBytes)
    Send(step, batch);
  return true;
}

bool ReadBatches::TryAddDeletion(const NodeStep& step, uint64_t client, const KeyRef& key,
                                 uint8_t r, uint8_t w) {
  // It suits any bound, so it does not end the batches of the reads around it.
  Batch* const batch = Add(step, client, key, r, unsent_bound_, true);
  if (batch == nullptr) return false;
  ++context_->counters.writes;
  batch->reads.back().deletes_with_w = context_->WOf(w);
  if (batch->reads.size() == kMostReads) Send(step, batch);
  return true;
}

// Chooses the peer that ReadQuorum would ask. So a client's reads of one key reach the same
// replicas in their order, and a later read never finds an older version.
ReadBatches::Batch* ReadBatches::BatchFor(const Now& now, uint16_t slot) {
  const NodeId peer = PartnerOfReads(*context_, slot);
  if (peer == 0) return nullptr;
  auto batch = batches_.rbegin();
  for (size_t left = unsent_; left > 0; ++batch) {
    if (batch->request != 0) continue;
    if (batch->peer == peer) return &*batch;
    --left;
  }
  ++unsent_;
  Batch& begun = batches_.emplace_back();
  begun.peer = peer;
  begun.started = now;
  begun.asked_us = now.mono_us;
  begun.bound = unsent_bound_;
  begun.is_of_cache = context_->replica.is_cache();
  if (!spares_.empty()) {
    begun.reads = std::move(spares_.back().reads);
    begun.bytes = std::move(spares_.back().bytes);
    spares_.pop_back();
  }
  return &begun;
}

// A buffer that grows copies its values again, and takes fresh pages.
void ReadBatches::KeepBuffersOf(Batch&& ended) {
  constexpr size_t kMostSpares = 8;
  constexpr size_t kMostSpareBytes = 2 * kMostBatchBytes;
  if (spares_.size() == kMostSpares || ended.bytes.capacity() > kMostSpareBytes) return;
  ended.reads.clear();
  ended.bytes.clear();
  spares_.push_back(std::move(ended));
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
  step.Request(batch->peer,
               SameRequest{batch->request, context_->epoch(), keys, has_sums, batch->bound});
}

bool ReadBatches::OnResponse(const NodeStep& step, NodeId from, const SameResponse& response) {
  const auto found = std::ranges::find(batches_, response.request, &Batch::request);
  if (found == batches_.end() || response.request == 0 || found->peer != from) return false;
  Batch batch = std::move(*found);
  batches_.erase(found);
  operations_->CountBatched(-std::ssize(batch.reads));
  // Under a later placement, the peer may not belong to a quorum any more.
  const bool counts =
      response.placement <= context_->placement() && response.same.size() == batch.reads.size();
  for (const Read& read : batch.reads) repair_->LookAhead(read.hash);
  bool has_answered_all = true;
  Reader others(response.others);
  const auto next_other = [&others] {
    return others.done() ? FarVersion{kMostReads, {}} : FarVersion::Read(&others);
  };
  FarVersion other = next_other();
  for (size_t i = 0; i < batch.reads.size(); ++i) {
    const Read& read = batch.reads[i];
    bool is_answered = counts && response.same[i] == 1 && TryAnswer(step, batch, read);
    if (is_answered && batch.is_of_cache) context_->leases.Confirm(from, read.hash, batch.asked_us);
    if (other.offset == i) {
      is_answered = is_answered ||
                    (counts && others.ok() && TryAnswerWithLater(step, batch, read, other.object));
      other = next_other();
    }
    if (is_answered && read.is_open_read) open_->EndAsking(read.position);
    if (is_answered) continue;
    GiveOperation(step, batch, i);
    has_answered_all = false;
  }
  KeepBuffersOf(std::move(batch));
  return has_answered_all;
}

// Returns false if the read needs an Operation, as when this node's copy is malformed.
bool ReadBatches::TryAnswer(const NodeStep& step, const Batch& batch, const Read& read) {
  if (read.deletes_with_w != 0) {
    return deletions_->TryDelete(
        step, {read.client, batch.KeyOf(read), read.deletes_with_w, batch.started.mono_us,
               batch.ObjectOf(read), read.sequence});
  }
  if (read.reply_bytes != 0) {
    const char* const reply = batch.ObjectOf(read).end();
    step.effects->replies.Add({read.client, read.sequence, 0, read.hits, read.misses},
                              {reply, read.reply_bytes});
    if (read.hits != 0) ++context_->counters.reads_by_siblings[0];
  } else {
    Object& object = AddReadAnswer(step, read.client, read.sequence).object;
    const auto is_unsettled = [&] {
      return context_->AwaitsSecondVersion(object, step.now) &&
             context_->WantsMajority(read.position.slot, context_->ring->w());
    };
    if (read.hash != 0 && (!DecodeIntactObject(batch.ObjectOf(read), &object) || is_unsettled())) {
      step.effects->answers.pop_back();
      return false;
    }
    PrepareForClient(context_, step, {read.db, batch.KeyOf(read).bytes}, &object);
  }
  context_->load.Note(step.now.mono_us - batch.started.mono_us, step.now.mono_us);
  repair_->CompareUnasked(step, batch.KeyOf(read), {read.hash, batch.ObjectOf(read)}, batch.peer);
  return true;
}

// The peer has another version. Returns false unless one of the two replaces the other, and is
// young. Such a read has met a write on its way, and has nothing to repair.
bool ReadBatches::TryAnswerWithLater(const NodeStep& step, const Batch& batch, const Read& read,
                                     std::string_view theirs) {
  own_.Clear();
  theirs_.Clear();
  if ((read.hash != 0 && !own_.Skim(batch.ObjectOf(read))) ||
      (!theirs.empty() && !theirs_.ReadChecked(theirs)))
    return false;
  const auto replaces = [&](const Cell& later, const Cell& earlier) {
    if (later.empty() || !repair_->IsYoung(step.now, later.hybrid_time())) return false;
    if (!batch.is_of_cache) return later.Supersedes(earlier);
    return !earlier.empty() && later.hybrid_time() > earlier.hybrid_time() &&
           context_->replica.Caches(read.db);
  };
  // WriteBack must see to it that a second replica has what the read shows.
  if (replaces(own_, theirs_)) {
    return !context_->WantsMajority(read.position.slot, context_->ring->w()) &&
           TryAnswer(step, batch, read);
  }
  if (!replaces(theirs_, own_) || read.deletes_with_w != 0 ||
      context_->holds.IsHeld(read.position) ||
      context_->holds.WasVoidedSince(read.position, batch.started.mono_us))
    return false;
  const KeyRef key = batch.KeyOf(read);
  Object& object = AddReadAnswer(step, read.client, read.sequence).object;
  CHECK(DecodeObject(theirs, &object));
  // As in ReadRepair::Repair. Usually the write has arrived here by now.
  if (context_->replica.Head(key).value_or(VersionHead{}).hash != theirs_.VersionHash(key.position))
    (void)context_->local_writes.Merge(key, theirs_, step.now);
  PrepareForClient(context_, step, {read.db, key.bytes}, &object);
  context_->load.Note(step.now.mono_us - batch.started.mono_us, step.now.mono_us);
  return true;
}

// The operation is what it would be without a batch: its deadlines count from the batch's start.
void ReadBatches::GiveOperation(const NodeStep& step, const Batch& batch, size_t index) {
  const Read& read = batch.reads[index];
  const NodeStep then{batch.started, step.effects};
  const bool deletes = read.deletes_with_w != 0;
  CODE_PROBE_IF(context_, "quorum/deletion-leaves-read-batch", deletes);
  Operation* const op = operations_->AllocateAt(
      then, deletes ? OperationType::kDelete : OperationType::kRead, read.position);
  op->key = {read.db, std::string(batch.KeyOf(read).bytes)};
  if (!batch.is_of_cache) op->cache.reset();
  op->client = read.client;
  op->r = kBatchR;
  op->w = read.deletes_with_w;
  if (!deletes) op->bound = batch.bound;
  op->after = read.sequence;
  op->is_open_read = read.is_open_read;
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
    bool is_answered = false;
  };
  absl::InlinedVector<Question, ReadBatches::kMostReads> asked;
  absl::InlinedVector<Position, ReadBatches::kMostReads> places;
  Replica& replica = context->replica;
  // A version that is cold, or not stored yet, gets its own response, so that the others need not
  // wait. But the end of this turn costs no time.
  Sequences reached = replica.disk().sequences();
  const bool awaits_turn = context->options.stores_in_turn && reached.stored < reached.applied &&
                           reached.stored >= context->applied_in_last_turn;
  if (awaits_turn) reached.stored = reached.applied;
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
  std::string others;
  Writer out(&others);
  const bool sends_others = request.bound.bytes() >= ReadBatches::kMostRecordBytes;
  for (auto& [key, have, index, is_answered] : asked) {
    if (context->waits.WouldPark(key.position)) continue;
    const auto head = replica.Head(key);
    if (!head || head->sequence > reached.stored || context->IsBehind(key.position.slot)) continue;
    if (replica.is_cache() && !VouchesForCopy(*context, key, head->hash, step.now)) continue;
    if (head->hash == have) {
      same[index] = 1;
    } else {
      const FarKey wanted{.offset = index, .bytes = {}};
      const auto other = sends_others
                             ? VersionForBatch(context, step.now, wanted, key, reached.stored)
                             : std::nullopt;
      if (!other) continue;
      other->Write(&out);
    }
    is_answered = true;
    replica.Touch(key);
  }
  out.Flush();
  step.Respond(from, SameResponse{request.request, context->placement(), same, others},
               awaits_turn ? reached.applied : 0);
  for (const auto& [key, have, i, is_answered] : asked) {
    if (is_answered) continue;
    // This step has no frame of its own.
    service->OnRead({step.now, step.effects}, from,
                    {.request = request.request + i,
                     .epoch = request.epoch,
                     .have = have,
                     .db = key.db,
                     .key = key.bytes,
                     .slot = key.position.slot,
                     .bound = request.bound});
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
                       .wants_hash = asked[i].wants_hash,
                       .bound = request.bound});
  }
  out.Flush();
  if (!versions.empty())
    step.Respond(from, ValuesResponse{request.request, context->placement(), versions});
  for (const ReadRequest& single : singles) service->OnRead({step.now, step.effects}, from, single);
}

}  // namespace cartwheel
