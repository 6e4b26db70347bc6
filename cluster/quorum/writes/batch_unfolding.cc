// The part of WriteBatches that gives each write of a batch an Operation, when the batch meets a
// fault or a special case.
#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "cluster/quorum/writes/tombstone.h"
#include "cluster/quorum/writes/write_batches.h"

namespace cartwheel {

// Takes the SET out of its batch. Its operation has no stage yet.
Operation* WriteBatches::NewOperation(Batch* batch, Item* item) {
  item->has_operation = true;
  --batch->open;
  operations_->CountBatched(-1);
  const BatchedPut put = batch->PutOf(*item);
  Operation* const op = operations_->AllocateAt(
      {{batch->began_us, 0}, nullptr},
      batch->deletes ? OperationType::kDelete : OperationType::kPut, item->position);
  op->key = {put.db, std::string(put.key)};
  op->client = item->client;
  op->w = batch->w;
  if (batch->deletes) {
    CODE_PROBE(context_, "quorum/deletion-leaves-write-batch");
    auto tombstone = TombstoneOverCell(context_->replica, put.value);
    CHECK(tombstone.has_value());
    op->version = *std::move(tombstone);
    op->read.found = item->is_live;
    return op;
  }
  op->version.plain = true;
  op->version.kind = Kind::kValue;
  op->version.expires_at_ms = put.expires_at_ms;
  if (!batch->is_minted) op->version.bytes = put.value;
  return op;
}

// No node has seen the SET.
void WriteBatches::BeginSingly(const NodeStep& step, Batch* batch, Item* item) {
  minting_->Begin(step, NewOperation(batch, item));
}

// Sends nothing, and reads no ring: the placement may have changed.
void WriteBatches::GiveOperation(Batch* batch, size_t index) {
  Item& item = batch->items[index];
  if (item.has_operation) return;
  const Now started{batch->started_us, 0};
  Operation* const op = NewOperation(batch, &item);
  op->version.operation = batch->request + index;
  operations_->EnterStage({started, nullptr}, op, Stage::kMinting);
  if (!batch->is_minted) {
    operations_->SetAlias(op, batch->request + index);
    op->write.Begin(batch->w);
    op->asked.push_back({.node = batch->minter(), .may_pass = batch->may_pass()});
    op->hedge_us = batch->hedge_us;
    op->refused_us = batch->refused_us;
    op->timeout_us = op->again_us = batch->timeout_us;
    return operations_->Schedule(*op);
  }
  operations_->EnterStage({{batch->minted_us, 0}, nullptr}, op, Stage::kStoring);
  operations_->SetAlias(op, batch->WritesId() + index);
  op->write = batch->write;
  op->answered = batch->is_answered;
  if (batch->hedge_us != kNoDeadline) {
    op->hedge_us = batch->hedge_us;
    operations_->Schedule(*op);
  }
  op->after = batch->after;
  op->delta.tail()->append(batch->writes, item.cell_begin, item.cell_bytes);
  if (op->cache) {
    CHECK(cell_.Skim(std::string_view(batch->writes).substr(item.cell_begin, item.cell_bytes)));
    op->cache->NoteWritten(item.position, cell_.hybrid_time());
  }
  for (const NodeId node : batch->replicas) {
    if (node != batch->minter() && node != context_->self()) op->asked.push_back({.node = node});
  }
}

WriteBatches::Batches::iterator WriteBatches::Unfold(Batches::iterator sent) {
  for (size_t i = 0; i < sent->second.items.size(); ++i) GiveOperation(&sent->second, i);
  return sent_.erase(sent);
}

// Gives the minter's answer to a SET that has its Operation.
void WriteBatches::PassOnCell(const NodeStep& step, NodeId from, uint64_t alias,
                              const MintsResponse& response, std::string_view head) {
  const Operation* const op = operations_->FindByAlias(alias);
  if (op == nullptr || head.empty()) return;
  const std::string object = std::string(head).append(op->version.bytes.view());
  minting_->OnResponse(step, from,
                       {.request = op->id,
                        .status = MintStatus::kMinted,
                        .placement = response.placement,
                        .object = object,
                        .error = {},
                        .holders = response.holders});
}

void WriteBatches::UnfoldSent() {
  while (!sent_.empty()) Unfold(sent_.begin());
}

void WriteBatches::OnPeerLost(const NodeStep& step) {
  for (auto& [request, batch] : sent_) SendInPlaceOfMinter(step, &batch);
  UnfoldSent();
}

void WriteBatches::UnfoldAll(const NodeStep& step) {
  UnfoldSent();
  for (auto& [list, batch] : unsent_) {
    batch.began_us = std::min(batch.began_us, step.now.mono_us);
    for (Item& item : batch.items) BeginSingly(step, &batch, &item);
  }
  unsent_.clear();
}

void WriteBatches::UnfoldOverdue(const NodeStep& step) {
  const Now& now = step.now;
  if (due_us_ > now.mono_us) return;
  due_us_ = kNoDeadline;
  for (auto sent = sent_.begin(); sent != sent_.end();) {
    if (sent->second.DueUs() <= now.mono_us) {
      SendInPlaceOfMinter(step, &sent->second);
      sent = Unfold(sent);
    } else {
      due_us_ = std::min(due_us_, sent->second.DueUs());
      ++sent;
    }
  }
}

}  // namespace cartwheel
