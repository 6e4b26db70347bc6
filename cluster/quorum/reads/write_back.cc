#include "cluster/quorum/reads/write_back.h"

#include <algorithm>

#include "cluster/links/offers.h"

namespace cartwheel {

// With larger rings of replicas, the read and one more copy would be no majority. A large value
// would travel for too long.
bool WriteBack::Applies(const Operation& op) const {
  const size_t replicas = context_->ring->Replicas(op.slot()).size();
  return !op.explain && op.r > 1 && replicas <= 3 && op.read.AllReplicas() &&
         context_->WantsMajority(op.slot(), context_->ring->w()) &&
         ByteSize(op.read.merged()) < kLargeObjectBytes;
}

size_t WriteBack::CountHolders(const Operation& op) const {
  return static_cast<size_t>(
      std::ranges::count_if(op.read.replied(), [&op](const ReadOp::Replied& one) {
        return one.hash == op.read.merged_hash() && !one.fallback;
      }));
}

WriteBack::Next WriteBack::Begin(const NodeStep& step, Operation* op) {
  const Object& merged = op->read.merged();
  const bool is_unsettled = operations_->AwaitsSecondVersion(op, merged, step.now);
  if ((CountHolders(*op) > 1 && !is_unsettled) || !Applies(*op)) return Next::kAnswer;
  const auto lacks = [op](const ReadOp::Replied& one) {
    return one.hash != op->read.merged_hash();
  };
  const auto own = std::ranges::find(op->read.replied(), context_->self(), &ReadOp::Replied::node);
  const bool is_lacked_here = own != op->read.replied().end() && lacks(*own);
  const bool is_held = is_lacked_here && context_->holds.IsHeld(op->position);
  // Read repair stores the merge here.
  if (is_lacked_here && !is_held && !is_unsettled && CountHolders(*op) == 1)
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
  // A replica without room must not stop reads.
  return response.behind && op->BeginsAgain() ? Next::kReadAgain : Next::kAnswer;
}

WriteBack::Next WriteBack::OnKeyFreed(const NodeStep& step, Operation* op) {
  (void)context_->local_writes.Merge(op->Ref(), Object(op->read.merged()), step.now);
  const bool has_both =
      CountHolders(*op) == 1 && !context_->holds.WasVoidedSince(op->position, op->started_us);
  return has_both || !op->BeginsAgain() ? Next::kAnswer : Next::kReadAgain;
}

WriteBack::Next WriteBack::OnDelay(const NodeStep& step, Operation* op) {
  if (op->asked.empty()) return Next::kReadAgain;
  for (const NodeId node : context_->ring->Replicas(op->slot())) {
    if (!op->read.HasReplied(node) && op->FindAsked(node) == nullptr) Send(step, op, node);
  }
  return Next::kWait;
}

}  // namespace cartwheel
