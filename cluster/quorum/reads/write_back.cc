#include "cluster/quorum/reads/write_back.h"

#include <algorithm>

#include "cluster/links/offers.h"

namespace cartwheel {

// A large value would travel for too long.
bool WriteBack::Applies(const Operation& op) const {
  return !op.explain && op.r >= context_->MajorityOf(op.slot()) && op.read.AllReplicas() &&
         context_->WantsMajority(op.slot(), context_->ring->w()) &&
         ByteSize(op.read.merged()) < kLargeObjectBytes;
}

size_t WriteBack::CountHolders(const Operation& op) const {
  return static_cast<size_t>(
      std::ranges::count_if(op.read.replied(), [&op](const ReadOp::Replied& one) {
        return one.hash == op.read.merged_hash() && !one.fallback;
      }));
}

bool WriteBack::IsLackedByTooMany(const Operation& op) const {
  return op.asked.size() + context_->MajorityOf(op.slot()) >
         context_->ring->Replicas(op.slot()).size();
}

WriteBack::Next WriteBack::Begin(const NodeStep& step, Operation* op) {
  const Object& merged = op->read.merged();
  const bool is_unsettled = operations_->AwaitsSecondVersion(op, merged, step.now);
  if ((CountHolders(*op) >= context_->MajorityOf(op->slot()) && !is_unsettled) || !Applies(*op))
    return Next::kAnswer;
  const auto lacks = [op](const ReadOp::Replied& one) {
    return one.hash != op->read.merged_hash();
  };
  const auto own = std::ranges::find(op->read.replied(), context_->self(), &ReadOp::Replied::node);
  const bool is_lacked_here = own != op->read.replied().end() && lacks(*own);
  const bool is_held = (is_lacked_here || IsWide(*op)) && context_->holds.IsHeld(op->position);
  // Read repair stores the merge here.
  if (is_lacked_here && !is_held && !is_unsettled && CountHolders(*op) == 1 && !IsWide(*op))
    return context_->holds.WasVoidedSince(op->position, op->started_us) && op->BeginsAgain()
               ? Next::kReadAgain
               : Next::kAnswer;
  operations_->EnterStage(step, op, Stage::kWritingBack);
  if (is_unsettled) {
    CODE_PROBE(context_, "quorum/vote-read-awaits-second-version");
    op->hedge_us = step.now.mono_us + kLookAgainUs;
  } else if (is_held) {
    CODE_PROBE(context_, "quorum/vote-read-awaits-vote");
    context_->holds.AddWaiter(op->id);
  } else if (IsWide(*op)) {
    for (const NodeId node : context_->ring->Replicas(op->slot())) {
      const auto one = std::ranges::find(op->read.replied(), node, &ReadOp::Replied::node);
      if (one != op->read.replied().end() && !lacks(*one)) continue;
      if (node == context_->self())
        (void)context_->local_writes.Merge(op->Ref(), Object(merged), step.now);
      Send(step, op, node);
    }
    if (!IsLackedByTooMany(*op)) return Next::kAnswer;
  } else {
    CODE_PROBE(context_, "quorum/vote-read-writes-back");
    for (const ReadOp::Replied& one : op->read.replied()) {
      if (lacks(one)) Send(step, op, one.node);
    }
    op->hedge_us = step.now.mono_us + context_->timeouts.HedgeUs();
  }
  operations_->Schedule(*op);
  return Next::kWait;
}

void WriteBack::Send(const NodeStep& step, Operation* op, NodeId to) {
  if (to == context_->self()) return;
  op->asked.push_back({.node = to});
  Rope object;
  context_->offers.Encode(op->Ref(), op->read.merged(), step.now, &object);
  step.RequestWith(to,
                   MergeRequest{.request = op->id,
                                .epoch = context_->epoch(),
                                .stamp = context_->StampOf(step.now),
                                .db = op->key.db,
                                .key = op->key.bytes,
                                .slot = op->slot(),
                                .wants_report = true},
                   object);
}

WriteBack::Next WriteBack::OnResponse(Operation* op, NodeId from,
                                      const MergeResponse& response) const {
  if (op->FindAsked(from) == nullptr) return Next::kWait;
  if (IsWide(*op)) {
    op->asked.erase(std::ranges::find(op->asked, from, &Asked::node));
    if (IsLackedByTooMany(*op)) return Next::kWait;
  }
  // A replica without room must not stop reads.
  return response.behind && op->BeginsAgain() ? Next::kReadAgain : Next::kAnswer;
}

WriteBack::Next WriteBack::OnKeyFreed(const NodeStep& step, Operation* op) {
  (void)context_->local_writes.Merge(op->Ref(), Object(op->read.merged()), step.now);
  const bool has_both = !IsWide(*op) && CountHolders(*op) == 1 &&
                        !context_->holds.WasVoidedSince(op->position, op->started_us);
  return has_both || !op->BeginsAgain() ? Next::kAnswer : Next::kReadAgain;
}

WriteBack::Next WriteBack::OnDelay(const NodeStep& step, Operation* op) {
  if (op->asked.empty()) return Next::kReadAgain;
  if (IsWide(*op)) return Next::kWait;
  for (const NodeId node : context_->ring->Replicas(op->slot())) {
    if (!op->read.HasReplied(node) && op->FindAsked(node) == nullptr) Send(step, op, node);
  }
  return Next::kWait;
}

}  // namespace cartwheel
