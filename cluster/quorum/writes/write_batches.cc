#include "cluster/quorum/writes/write_batches.h"

#include <absl/container/inlined_vector.h>

#include <optional>
#include <utility>

#include "base/check.h"
#include "cluster/leases/grants.h"
#include "cluster/quorum/operations/partners.h"
#include "cluster/quorum/writes/batch_minter.h"
#include "cluster/quorum/writes/holder_waits.h"
#include "cluster/quorum/writes/put_checks.h"

namespace cartwheel {
namespace {

constexpr size_t kMostPuts = MintsRequest::kMostPuts;

}  // namespace

BatchedPut WriteBatches::Batch::PutOf(const Item& item) const {
  Reader in(std::string_view(puts).substr(item.put_begin));
  return BatchedPut::Read(&in);
}

std::string_view WriteBatches::Batch::AddWrite(Item* item, const BatchedPut& put,
                                               std::string_view head, std::string_view rest) {
  constexpr size_t kUsualHeadBytes = 64;
  if (writes.empty()) writes.reserve(puts.size() + items.size() * kUsualHeadBytes);
  item->cell_bytes = static_cast<uint32_t>(head.size() + rest.size());
  Writer out(&writes);
  out.Varint(put.db);
  out.Bytes(put.key);
  out.Fixed32(item->cell_bytes);
  out.Raw(head);
  out.Raw(rest);
  out.Flush();
  item->cell_begin = static_cast<uint32_t>(writes.size()) - item->cell_bytes;
  return std::string_view(writes).substr(item->cell_begin);
}

bool WriteBatches::TryAdd(const NodeStep& step, uint64_t client, const Position& position,
                          const BatchedPut& put, uint8_t w) {
  if (put.value.size() > Cell::kMostValueBytes || context_->ring->Moves(position.slot))
    return false;
  ++context_->counters.writes;
  Add(step, {client, position}, put, context_->WOf(w), std::nullopt);
  return true;
}

bool WriteBatches::TryAddDeletion(const NodeStep& step, const BatchedDeletions::Confirmed& read,
                                  bool is_live) {
  const KeyRef& key = read.key;
  if (context_->ring->Moves(key.position.slot)) return false;
  Add(step, {.client = read.client, .position = key.position, .is_live = is_live},
      {key.db, 0, key.bytes, read.object}, read.w, read.began_us);
  return true;
}

void WriteBatches::Add(const NodeStep& step, Item item, const BatchedPut& put, uint8_t w,
                       std::optional<int64_t> deletes_since_us) {
  constexpr size_t kMostBytes = 64 << 10;
  constexpr size_t kUsualPuts = 16;
  constexpr size_t kUsualBytes = 1000;
  const auto replicas = context_->ring->Replicas(item.position.slot);
  NodeList nodes(replicas.begin(), replicas.end());
  // Only the minter has a part of its own.
  if (nodes.size() == 3 && nodes[1] > nodes[2]) std::swap(nodes[1], nodes[2]);
  const auto [unsent, is_new] =
      unsent_.try_emplace({std::move(nodes), w, deletes_since_us.has_value()});
  Batch& batch = unsent->second;
  if (is_new) {
    batch.w = w;
    batch.deletes = deletes_since_us.has_value();
    batch.replicas = std::get<NodeList>(unsent->first);
    batch.items.reserve(kUsualPuts);
    batch.puts.reserve(kUsualBytes);
  }
  batch.items.emplace_back(item).put_begin = static_cast<uint32_t>(batch.puts.size());
  put.AppendTo(&batch.puts);
  ++batch.open;
  if (deletes_since_us) batch.began_us = std::min(batch.began_us, *deletes_since_us);
  operations_->CountBatched(1);
  if (batch.items.size() == kMostPuts || batch.puts.size() >= kMostBytes) Send(step, unsent);
}

void WriteBatches::SendAll(const NodeStep& step) {
  while (!unsent_.empty()) Send(step, unsent_.begin());
}

bool WriteBatches::AreAllPrompt(const Batch& batch) const {
  return std::ranges::all_of(batch.replicas,
                             [this](NodeId node) { return context_->liveness.IsPrompt(node); });
}

// Whether Minting would ask the first replica, and Storing the others.
bool WriteBatches::MayBegin(const Batch& batch) const {
  const uint16_t slot = batch.items.front().position.slot;
  return AreAllPrompt(batch) && !context_->full_disks.LeaveTooFew(slot, batch.w);
}

// Only an operation waits for the reports of more than W replicas.
bool WriteBatches::IsBehindHere(const Batch& batch) const {
  return !context_->replica.is_cache() && context_->IsBehind(batch.items.front().position.slot) &&
         Contains(batch.replicas, context_->self());
}

// Only an operation has the rules for that (CacheOp::IsOverdue).
bool WriteBatches::MayBeOverdue(const Batch& batch, const Now& now) const {
  return context_->replica.is_cache() &&
         now.wall_ms - batch.oldest_ms > context_->timeouts.SettleMs() / 2;
}

void WriteBatches::Send(const NodeStep& step, Unsent::iterator unsent) {
  auto node = unsent_.extract(unsent);
  Batch& batch = node.mapped();
  batch.began_us = std::min(batch.began_us, step.now.mono_us);
  if (!MayBegin(batch)) {
    for (Item& item : batch.items) BeginSingly(step, &batch, &item);
    return;
  }
  const uint64_t operation =
      batch.deletes ? context_->NewOperation()
                    : context_->NewOperationOfSet(batch.items.front().position.slot, batch.w);
  batch.request = operation % MintsRequest::kLastRequest + 1;
  batch.started_us = step.now.mono_us;
  batch.oldest_ms = step.now.wall_ms;
  batch.timeout_us = step.now.mono_us + context_->timeouts.ReplicaUs();
  batch.write.Begin(batch.w);
  if (sent_.empty()) due_us_ = kNoDeadline;
  const bool is_minter = batch.minter() == context_->self();
  is_minter ? MintHere(step, &batch) : AskMinter(step, &batch);
  due_us_ = std::min(due_us_, batch.DueUs());
  const uint64_t request = batch.request;
  const auto [sent, is_new] = sent_.emplace(request, std::move(batch));
  CHECK(is_new);
  if (!is_minter) return;
  AddOwnCopy(step, &sent->second);
  Spread(step, sent, {}, false);
}

// It grants the time that Minting::GrantTime would.
void WriteBatches::AskMinter(const NodeStep& step, Batch* batch) {
  int64_t patience_us = context_->timeouts.ReplicaUs();
  const int64_t usual_us = context_->PatienceUs(batch->minter());
  if (batch->may_pass() && usual_us < patience_us) {
    patience_us = usual_us;
    batch->refused_us = step.now.mono_us + patience_us;
    batch->hedge_us = step.now.mono_us + patience_us / 2;
  }
  // With leases the write needs all replicas, and the way through this node would be longer.
  const bool spreads = context_->state->ReadLeaseUs() != 0;
  step.Request(batch->minter(),
               MintsRequest{batch->request, context_->epoch(), batch->may_pass(), patience_us,
                            context_->StampOf(step.now), batch->puts, spreads, batch->deletes});
}

void WriteBatches::LookAhead(const Batch& batch) const {
  absl::InlinedVector<Position, kMostPuts> places;
  for (const Item& item : batch.items) places.push_back(item.position);
  context_->replica.LookAhead(places);
}

void WriteBatches::MintHere(const NodeStep& step, Batch* batch) {
  LookAhead(*batch);
  for (size_t i = 0; i < batch->items.size(); ++i) {
    Item& item = batch->items[i];
    const BatchedPut put = batch->PutOf(item);
    const uint16_t slot = item.position.slot;
    std::optional<StoredBytes> minted;
    if (context_->MintsPlain(slot) && !context_->HoldOf(slot, 0, step.now).waits) {
      minted =
          MintBatched(context_, step.now, item.position, put, batch->request + i, batch->deletes);
    }
    if (!minted) {
      BeginSingly(step, batch, &item);
      continue;
    }
    batch->AddWrite(&item, put, minted->object, {});
    batch->after = std::max(batch->after, minted->sequence);
  }
}

void WriteBatches::OnResponse(const NodeStep& step, NodeId from, const MintsResponse& response) {
  absl::InlinedVector<std::string_view, kMostPuts> heads;
  Reader in(response.heads);
  while (in.ok() && !in.done() && heads.size() < kMostPuts) heads.push_back(in.Bytes());
  const auto sent = sent_.find(response.request);
  Batch* const batch = sent != sent_.end() ? &sent->second : nullptr;
  if (batch != nullptr && (batch->minter() != from || batch->is_minted)) return;
  if (!in.done() || (batch != nullptr && heads.size() != batch->items.size())) {
    ++context_->counters.messages_bad;
    return;
  }
  if (batch != nullptr) {
    if (response.placement <= context_->placement() && AreAllPrompt(*batch) &&
        !context_->replica.Refuses(true) && !IsBehindHere(*batch)) {
      TakeCells(step, batch, response, heads);
      std::vector<EarlyAnswer> early = std::move(batch->early);
      Spread(step, sent, response.holders, response.has_spread);
      for (EarlyAnswer& answer : early) {
        answer.response.report = answer.report;
        answer.response.holders = answer.holders;
        OnResponse(step, answer.from, answer.response);
      }
      return;
    }
    Unfold(sent);
  }
  for (size_t i = 0; i < heads.size(); ++i) {
    PassOnCell(step, from, response.request + i, response, heads[i]);
  }
}

void WriteBatches::AddOwnCopy(const NodeStep& step, Batch* batch) {
  const std::string_view holders = context_->grants.HoldersOf(
      step.now, batch->items, [](const Item& item) { return item.position.slot; });
  AddCopy(*context_, step.now, {context_->self(), 0, holders}, 0, &batch->write);
}

void WriteBatches::TakeCells(const NodeStep& step, Batch* batch, const MintsResponse& response,
                             std::span<const std::string_view> heads) {
  if (Contains(batch->replicas, context_->self())) {
    LookAhead(*batch);
    AddOwnCopy(step, batch);
  }
  for (size_t i = 0; i < heads.size(); ++i) {
    if (batch->items[i].has_operation) continue;
    const size_t size = batch->writes.size();
    PutCheck check{.is_plain = true};
    if (!heads[i].empty() && TakeCell(step, batch, i, heads[i], &check)) continue;
    batch->writes.resize(size);
    GiveOperation(batch, i);
    // The operation merges the cell again, and then no longer meets what the cell has replaced.
    Operation* const op = operations_->FindByAlias(batch->request + i);
    if (WantsReports(*op)) {
      if (check.unreplaced) NoteUnreplaced(op, *check.unreplaced);
      if (check.is_damaged) HearAllReplicas(*context_, step.now, op);
    }
    PassOnCell(step, batch->minter(), batch->request + i, response, heads[i]);
  }
}

// Adds the SET to the batch's writes, and stores it if this node is a replica. Returns false if the
// SET needs an Operation.
bool WriteBatches::TakeCell(const NodeStep& step, Batch* batch, size_t index, std::string_view head,
                            PutCheck* check) {
  Item& item = batch->items[index];
  const BatchedPut put = batch->PutOf(item);
  const std::string_view value = batch->deletes ? std::string_view() : put.value;
  if (!cell_.ReadChecked(batch->AddWrite(&item, put, head, value)) ||
      cell_.operation() != batch->request + index || cell_.value().size() != value.size())
    return false;
  batch->oldest_ms = std::min(batch->oldest_ms, HybridClock::ToWall(cell_.hybrid_time()));
  if (MayBeOverdue(*batch, step.now) || context_->holds.IsHeld(item.position)) return false;
  if (!batch->write.HasStored(context_->self())) return true;
  const auto merged = context_->local_writes.Merge({item.position, put.db, put.key}, cell_,
                                                   step.now, batch->deletes ? nullptr : check);
  if (merged) batch->after = std::max(batch->after, merged->sequence);
  return merged && !check->unreplaced && !check->is_damaged;
}

// `holders` and `has_spread` are from the minter's answer.
void WriteBatches::Spread(const NodeStep& step, Batches::iterator sent, std::string_view holders,
                          bool has_spread) {
  Batch& batch = sent->second;
  if (batch.open == 0) {
    sent_.erase(sent);
    return;
  }
  batch.is_minted = true;
  batch.minted_us = step.now.mono_us;
  batch.hedge_us = kNoDeadline;
  AddCopy(*context_, step.now, {batch.minter(), 0, holders}, 0, &batch.write);
  if (context_->other_sites != nullptr) {
    Rope writes;
    writes.tail()->assign(batch.writes);
    context_->other_sites->Send(step.now.mono_us, writes, batch.items.front().position.slot);
  }
  batch.relies_on_minter = has_spread;
  if (!has_spread) SendWrites(step, batch);
  CheckCopies(step, sent);
}

// The minter may have died after its answer, or lost its link to a replica.
void WriteBatches::SendInPlaceOfMinter(const NodeStep& step, Batch* batch) {
  if (!std::exchange(batch->relies_on_minter, false) || step.now.mono_us >= batch->timeout_us)
    return;
  CODE_PROBE(context_, "quorum/coordinator-sends-in-place-of-minter");
  SendWrites(step, *batch);
}

void WriteBatches::SendWrites(const NodeStep& step, const Batch& batch) {
  auto& sends = step.effects->outbox.sends;
  bool has_frame = false;
  const NodeId lazy = LazyReplica(*context_, batch.items.front().position.slot, batch.w);
  for (const NodeId node : batch.replicas) {
    if (batch.write.HasStored(node)) continue;
    if (std::exchange(has_frame, true)) {  // all get the same frame
      sends.push_back(sends.back());
      sends.back().to = node;
    } else {
      step.Request(node, WritesRequest{.request = batch.WritesId(),
                                       .epoch = context_->epoch(),
                                       .stamp = context_->StampOf(step.now),
                                       .writes = batch.writes,
                                       .slot = batch.items.front().position.slot,
                                       .is_plain = !batch.deletes});
    }
    step.SetLazy(lazy != 0 && (node == lazy || batch.write.Enough(batch.replicas)));
  }
}

// As Minting::CheckWrite.
void WriteBatches::CheckCopies(const NodeStep& step, Batches::iterator sent) {
  Batch& batch = sent->second;
  if (!batch.is_answered && batch.write.Enough(batch.replicas)) {
    batch.is_answered = true;
    const uint64_t after = batch.write.Enough(batch.replicas, context_->self()) ? 0 : batch.after;
    for (const Item& item : batch.items) {
      if (item.has_operation) continue;
      if (batch.deletes) {
        step.effects->answers.push_back({item.client, after, DeleteAnswer{item.is_live}});
      } else {
        step.effects->replies.Add({.id = item.client, .after = after, .changed = true}, "+OK\r\n");
      }
      context_->load.Note(step.now.mono_us - batch.began_us, step.now.mono_us);
    }
  }
  const bool has_debts = !batch.is_answered && batch.write.has_debts();
  batch.hedge_us = has_debts ? batch.write.DebtsDueUs() : kNoDeadline;
  if (batch.relies_on_minter && !batch.is_answered && !has_debts)
    batch.hedge_us = batch.minted_us + context_->timeouts.ReplicaUs() / 4;
  due_us_ = std::min(due_us_, batch.hedge_us);
  if (has_debts || batch.write.answered() < batch.replicas.size()) return;
  operations_->CountBatched(-static_cast<ptrdiff_t>(batch.open));
  sent_.erase(sent);
}

// It may overtake the response to its batch. The other SETs stay in the batch.
void WriteBatches::OnResponse(const NodeStep& step, NodeId from, MintResponse response) {
  if (auto sent = sent_.upper_bound(response.request); sent != sent_.begin()) {
    Batch& batch = (--sent)->second;
    const uint64_t index = response.request - batch.request;
    if (index < batch.items.size() && batch.minter() == from && !batch.is_minted) {
      GiveOperation(&batch, index);
      if (batch.open == 0) sent_.erase(sent);
    }
  }
  const Operation* const op = operations_->FindByAlias(response.request);
  if (op == nullptr) return;
  response.request = op->id;
  minting_->OnResponse(step, from, response);
}

void WriteBatches::OnResponse(const NodeStep& step, NodeId from, const MergeResponse& response) {
  if (const auto sent = sent_.find(response.request - kMostPuts); sent != sent_.end()) {
    Batch& batch = sent->second;
    if (!Contains(batch.replicas, from)) return;
    if (!batch.is_minted) {
      CODE_PROBE(context_, "quorum/replica-answers-before-minter");
      if (batch.early.size() == batch.replicas.size()) return;
      batch.early.push_back(
          {from, response, std::string(response.report), std::string(response.holders)});
      return;
    }
    const bool has_news = !batch.is_answered && !context_->replica.is_cache() &&
                          (response.behind || !response.report.empty());
    if (response.stored && !has_news && response.placement <= context_->placement() &&
        !MayBeOverdue(batch, step.now)) {
      AddCopy(*context_, step.now, {from, 0, response.holders}, 0, &batch.write);
      return CheckCopies(step, sent);
    }
    SendInPlaceOfMinter(step, &batch);
    Unfold(sent);
  }
  for (size_t i = 0; i < kMostPuts; ++i) {
    Operation* const op = operations_->FindByAlias(response.request + i);
    if (op != nullptr && storing_->OnResponse(step, op, from, response))
      minting_->CheckWrite(step, op);
  }
}

}  // namespace cartwheel
