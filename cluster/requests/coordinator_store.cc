// Coordinator, the second step of a write or a round: W nodes store the delta.
#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/requests/coordinator.h"

namespace cartwheel {

// Sends the delta to all nodes that hold the slot. `here` is the delta for this node's own copy.
void Coordinator::Spread(const Turn& turn, Operation* op, const Asked& minter, Object&& here) {
  Outbox& outbox = turn.effects->outbox;
  std::optional<Send> sent;
  NodeList down;
  for (const NodeId node : context_->HoldersOf(op->position.slot)) {
    if (node == minter.node || node == minter.hint_for) continue;
    if (node == context_->self()) {
      if (!StoreHere(turn, op, 0, std::move(here))) down.push_back(node);
    } else if (!context_->liveness.IsAlive(node)) {
      down.push_back(node);
    } else if (!sent) {
      SendDelta(turn, op, node, 0);
      sent = outbox.sends.back();
    } else {  // all get the same frame
      op->asked.push_back({.node = node});
      sent->to = node;
      outbox.sends.push_back(*sent);
    }
  }
  for (const NodeId node : down) {
    if (GiveToFallback(turn, op, node) || node == context_->self()) continue;
    // A replica that seems down gets the delta only if the other nodes are too few for W.
    if (!HopesForQuorum(*op)) SendDelta(turn, op, node, 0);
  }
  CheckWrite(turn, op);
}

void Coordinator::SendDelta(const Turn& turn, Operation* op, NodeId to, NodeId hint_for) {
  op->asked.push_back({.node = to, .have = 0, .hint_for = hint_for});
  RequestMerge(turn, *op, op->asked.back());
}

void Coordinator::RequestMerge(const Turn& turn, const Operation& op, const Asked& asked) const {
  if (op.what == What::kRound) {
    return turn.RequestWith(asked.node,
                            WritesRequest{.request = op.id,
                                          .epoch = context_->epoch(),
                                          .hint_for = asked.hint_for,
                                          .stamp = context_->StampOf(turn.now),
                                          .receipts = op.round->receipts,
                                          .pops = op.round->pops},
                            op.round->writes);
  }
  turn.RequestWith(asked.node,
                   MergeRequest{.request = op.id,
                                .epoch = context_->epoch(),
                                .hint_for = asked.hint_for,
                                .stamp = context_->StampOf(turn.now),
                                .db = op.key.db,
                                .key = op.key.bytes},
                   op.delta);
}

// Runs after replica-timeout. If too few nodes may still answer for W, sends the delta again to
// each node that has not stored it. A second merge changes nothing.
void Coordinator::StoreAgain(const Turn& turn, Operation* op) {
  if (op->answered || HopesForQuorum(*op)) return;
  ++context_->counters.asked_again;
  for (const Asked& asked : op->asked) {
    if (!op->write.HasStored(asked.node)) RequestMerge(turn, *op, asked);
  }
  StoreOnOthers(turn, op);
}

// Stores the delta on the replicas that have no part in this write yet.
void Coordinator::StoreOnOthers(const Turn& turn, Operation* op) {
  NodeList holders;
  ForEachSlot(*op, [&](uint16_t slot) {
    for (const NodeId node : context_->HoldersOf(slot)) {
      if (std::find(holders.begin(), holders.end(), node) == holders.end()) holders.push_back(node);
    }
  });
  for (const NodeId node : holders) {
    const bool asked = std::any_of(op->asked.begin(), op->asked.end(),
                                   [&](const Asked& a) { return a.node == node; });
    if (asked || op->write.HasStored(node)) continue;
    if (node != context_->self()) {
      SendDelta(turn, op, node, 0);
    } else if (!HasFailed(*op, node)) {
      Object delta;
      CHECK(DecodeObject(op->delta.Flatten(), &delta));
      StoreHere(turn, op, 0, std::move(delta));
    }
  }
}

// Merges the delta into this node's own copy, or into a hint. Returns false if there is no room.
bool Coordinator::StoreHere(const Turn& turn, Operation* op, NodeId hint_for, Object&& delta) {
  KeyRef key = Ref(*op);
  key.hint_for = hint_for;
  const std::string_view encoded = op->delta.is_flat() ? op->delta.tail_view() : "";
  const auto merged = context_->local_writes.Merge(key, std::move(delta), turn.now, encoded);
  if (!merged) {
    MarkFailed(op, context_->self());
    return false;
  }
  op->after = std::max(op->after, merged->sequence);
  op->write.Stored(context_->self(), hint_for);
  return true;
}

// Hinted handoff (Dynamo, section 4.6): the next live fallback without a part in this write keeps
// the delta for the replica. Returns false if there is no such fallback.
bool Coordinator::GiveToFallback(const Turn& turn, Operation* op, NodeId hint_for) {
  const auto list = context_->ring->PreferenceList(op->position.slot);
  for (const NodeId node : list.subspan(context_->ring->Replicas(op->position.slot).size())) {
    const bool taken = context_->Holds(op->position.slot, node) || op->write.HasStored(node) ||
                       HasFailed(*op, node) ||
                       std::any_of(op->asked.begin(), op->asked.end(),
                                   [&](const Asked& asked) { return asked.node == node; });
    if (taken || !context_->liveness.IsAlive(node)) continue;
    if (node == context_->self()) {
      Object delta;
      CHECK(DecodeObject(op->delta.Flatten(), &delta));
      if (StoreHere(turn, op, hint_for, std::move(delta))) return true;
      continue;
    }
    SendDelta(turn, op, node, hint_for);
    return true;
  }
  return false;
}

// If this asked node has not stored the delta, a fallback takes its place, once.
void Coordinator::ReplaceLate(const Turn& turn, Operation* op, size_t asked) {
  const Asked late = op->asked[asked];
  if (op->write.HasStored(late.node) || HasFailed(*op, late.node)) return;
  MarkFailed(op, late.node);
  GiveToFallback(turn, op, late.hint_for != 0 ? late.hint_for : late.node);
}

void Coordinator::OnMergeResponse(const Turn& turn, NodeId from, const MergeResponse& response) {
  Operation* op = Find(response.request);
  if (op == nullptr || op->stage != Stage::kStoring) return;
  const auto asked = std::find_if(op->asked.begin(), op->asked.end(),
                                  [&](const Asked& a) { return a.node == from; });
  if (asked == op->asked.end()) return;
  op->placement = std::max(op->placement, response.placement);
  if (response.stored) {
    op->write.Stored(from, asked->hint_for);
  } else {
    ReplaceLate(turn, op, static_cast<size_t>(asked - op->asked.begin()));
  }
  CheckWrite(turn, op);
}

bool Coordinator::IsQuorum(const Operation& op, std::span<const NodeId> replicas,
                           NodeId besides) const {
  if (op.write.Enough(replicas, besides)) return true;
  if (!context_->ring->in_motion()) return false;
  NodeList down;
  for (const NodeId node : replicas) {
    if (!context_->liveness.IsAlive(node) || HasFailed(op, node)) down.push_back(node);
  }
  return op.write.EnoughInMotion(replicas, down, besides);
}

bool Coordinator::HasQuorum(const Operation& op, NodeId besides) const {
  bool is_quorum = true;
  ForEachSlot(op, [&](uint16_t slot) {
    is_quorum = is_quorum && IsQuorum(op, context_->ring->Replicas(slot), besides) &&
                IsQuorum(op, context_->ring->OtherReplicas(slot), besides);
  });
  return is_quorum;
}

// Whether enough nodes have stored the write, or may still store it.
bool Coordinator::HopesForQuorum(const Operation& op) const {
  const uint16_t slot = op.position.slot;
  return op.write.MayBeEnough(context_->ring->Replicas(slot), op.asked, op.failed) &&
         op.write.MayBeEnough(context_->ring->OtherReplicas(slot), op.asked, op.failed);
}

void Coordinator::CheckWrite(const Turn& turn, Operation* op) {
  if (IsHeld(*op)) return;
  if (op->cache && op->cache->IsOverdue(turn.now)) op->sloppy = true;
  if (op->what == What::kRound) return CheckRound(turn, op);
  if (!op->answered && HasQuorum(*op)) {
    const auto replicas = context_->ring->Replicas(op->position.slot);
    const auto others = context_->ring->OtherReplicas(op->position.slot);
    op->sloppy = op->sloppy || !op->write.AllReplicas(replicas) || !op->write.AllReplicas(others);
    context_->counters.sloppy_writes += op->sloppy ? 1 : 0;
    const bool own_counts =
        op->write.HasStored(context_->self()) && !HasQuorum(*op, context_->self());
    const uint64_t after = own_counts ? op->after : 0;
    const size_t held = context_->sloppy_answers.size();
    switch (op->what) {
      case What::kPut:
        Reply(turn, op, after, PutAnswer{std::move(op->put_context), op->fresh});
        break;
      case What::kDelete: Reply(turn, op, after, DeleteAnswer{op->read.found}); break;
      case What::kRead:
      case What::kProgram:
      case What::kRound: CHECK(false);
    }
    // In a cache the answer waits while more replicas have leases than have stored the write.
    if (context_->sloppy_answers.size() > held) {
      context_->sloppy_answers.SetLastW(static_cast<uint8_t>(op->write.ReplicasOf(replicas) + 1));
    }
  }
  size_t outstanding = 0;
  for (const Asked& asked : op->asked) {
    outstanding += op->write.HasStored(asked.node) || HasFailed(*op, asked.node) ? 0 : 1;
  }
  if (op->answered && outstanding == 0) Free(op);
}

}  // namespace cartwheel
