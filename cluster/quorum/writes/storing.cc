#include "cluster/quorum/writes/storing.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "cluster/leases/grants.h"
#include "cluster/messages/written.h"
#include "cluster/quorum/operations/client_answers.h"
#include "cluster/quorum/writes/holder_waits.h"
#include "cluster/quorum/writes/put_checks.h"

namespace cartwheel {
namespace {

// Visits the operation's first slot, and its other slots if their nodes may now differ.
template <typename Visit>
void ForEachSlot(const Operation& op, Visit visit) {
  visit(op.slot());
  if (!op.is_round() || op.round->settled) return;
  for (const uint16_t slot : op.round->slots) visit(slot);
}

}  // namespace

void Storing::Spread(const NodeStep& step, Operation* op, const Asked& minter, Object&& here) {
  if (context_->other_sites != nullptr) SendToOtherSites(step, *op);
  Outbox& outbox = step.effects->outbox;
  std::optional<Send> sent;
  NodeList down;
  for (const NodeId node : context_->HoldersOf(op->slot())) {
    if (node == minter.node || node == minter.hint_for || op->FindAsked(node) != nullptr) continue;
    if (node == context_->self()) {
      // NOLINTNEXTLINE(bugprone-use-after-move): the list names this node only once
      if (!StoreHere(step, op, 0, std::move(here))) down.push_back(node);
    } else if (!context_->liveness.IsAlive(node)) {
      down.push_back(node);
    } else if (!sent) {
      SendDelta(step, op, node, 0);
      sent = outbox.sends.back();
    } else {  // all get the same frame
      op->asked.push_back({.node = node});
      sent->to = node;
      outbox.sends.push_back(*sent);
    }
  }
  for (const NodeId node : down) {
    if (GiveToFallback(step, op, node) || node == context_->self()) continue;
    // A replica that seems down gets the delta only if the other nodes are too few for W.
    if (!HopesForQuorum(*op)) SendDelta(step, op, node, 0);
  }
}

void Storing::SendToOtherSites(const NodeStep& step, const Operation& op) const {
  Rope write;
  if (!op.is_round()) AppendWritten(op.key, op.delta, &write);
  context_->other_sites->Send(step.now.mono_us, op.is_round() ? op.round->writes : write,
                              op.slot());
}

void Storing::SendDelta(const NodeStep& step, Operation* op, NodeId to, NodeId hint_for) {
  op->asked.push_back({.node = to, .have = 0, .hint_for = hint_for});
  RequestMerge(step, *op, op->asked.back());
}

void Storing::RequestMerge(const NodeStep& step, const Operation& op, const Asked& asked) const {
  if (op.is_round()) {
    return step.RequestWith(asked.node,
                            WritesRequest{.request = op.id,
                                          .epoch = context_->epoch(),
                                          .hint_for = asked.hint_for,
                                          .stamp = context_->StampOf(step.now),
                                          .receipts = op.round->receipts,
                                          .pops = op.round->pops,
                                          .slot = op.slot()},
                            op.round->writes);
  }
  step.RequestWith(asked.node,
                   MergeRequest{.request = op.id,
                                .epoch = context_->epoch(),
                                .hint_for = asked.hint_for,
                                .stamp = context_->StampOf(step.now),
                                .db = op.key.db,
                                .key = op.key.bytes,
                                .slot = op.slot(),
                                .wants_report = WantsReports(op),
                                .is_plain = WantsReports(op) && op.version.plain},
                   op.delta);
}

// Runs after replica-timeout. If too few nodes may still answer for W, sends the delta again to
// each node that has not stored it. A second merge changes nothing.
void Storing::StoreAgain(const NodeStep& step, Operation* op) {
  if (op->answered || HopesForQuorum(*op)) return;
  ++context_->counters.asked_again;
  for (const Asked& asked : op->asked) {
    if (!op->write.HasStored(asked.node)) RequestMerge(step, *op, asked);
  }
  StoreOnOthers(step, op);
}

void Storing::StoreOnOthers(const NodeStep& step, Operation* op) {
  NodeList holders;
  ForEachSlot(*op, [&](uint16_t slot) {
    for (const NodeId node : context_->HoldersOf(slot)) {
      if (!Contains(holders, node)) holders.push_back(node);
    }
  });
  for (const NodeId node : holders) {
    if (op->FindAsked(node) != nullptr || op->write.HasStored(node)) continue;
    if (node != context_->self()) {
      SendDelta(step, op, node, 0);
    } else if (!op->HasFailed(node)) {
      Object delta;
      CHECK(DecodeObject(op->delta.Flatten(), &delta));
      StoreHere(step, op, 0, std::move(delta));
    }
  }
}

void Storing::OnKeyFreed(const NodeStep& step, Operation* op) {
  if (op->write.HasStored(context_->self()) || op->HasFailed(context_->self())) return;
  Object delta;
  CHECK(DecodeObject(op->delta.Flatten(), &delta));
  StoreHere(step, op, 0, std::move(delta));
}

// Merges the delta into this node's own copy, or into a hint. Returns false if there is no room.
bool Storing::StoreHere(const NodeStep& step, Operation* op, NodeId hint_for, Object&& delta) {
  KeyRef key = op->Ref();
  key.hint_for = hint_for;
  const std::string_view encoded = op->delta.is_flat() ? op->delta.tail_view() : "";
  const bool reports = WantsReports(*op);
  PutCheck check{.is_plain = op->version.plain};
  const auto merged = context_->local_writes.Merge(key, std::move(delta), step.now, encoded,
                                                   reports ? &check : nullptr);
  if (!merged) {
    op->MarkFailed(context_->self());
    return false;
  }
  if (check.unreplaced) NoteUnreplaced(op, *check.unreplaced);
  if (reports && (check.is_damaged || context_->IsBehind(op->slot())))
    HearAllReplicas(*context_, step.now, op);
  op->after = std::max(op->after, merged->sequence);
  // The copy counts once it can report on the round that holds the key.
  if (reports && context_->holds.IsHeld(key.place())) {
    CODE_PROBE(context_, "quorum/vote-own-copy-awaits-vote");
    context_->holds.AddWaiter(op->id);
    return true;
  }
  const std::string_view holders = context_->grants.HoldersOf(step.now, op->slot());
  AddCopy(*context_, step.now, {context_->self(), hint_for, holders}, op->transfer_us, &op->write);
  return true;
}

// Hinted handoff (Dynamo, section 4.6): the next live fallback without a part in this write keeps
// the delta for the replica. Returns false if there is no such fallback.
bool Storing::GiveToFallback(const NodeStep& step, Operation* op, NodeId hint_for) {
  const auto list = context_->ring->PreferenceList(op->slot());
  for (const NodeId node : list.subspan(context_->ring->Replicas(op->slot()).size())) {
    const bool taken = context_->Holds(op->slot(), node) || op->write.HasStored(node) ||
                       op->HasFailed(node) || op->FindAsked(node) != nullptr;
    if (taken || !context_->liveness.IsAlive(node)) continue;
    if (node == context_->self()) {
      Object delta;
      CHECK(DecodeObject(op->delta.Flatten(), &delta));
      if (StoreHere(step, op, hint_for, std::move(delta))) return true;
      continue;
    }
    SendDelta(step, op, node, hint_for);
    return true;
  }
  return false;
}

// If this asked node has not stored the delta, a fallback takes its place, once.
void Storing::ReplaceLate(const NodeStep& step, Operation* op, size_t asked) {
  const Asked late = op->asked[asked];
  if (!op->AwaitsCopyOf(late.node)) return;
  op->MarkFailed(late.node);
  GiveToFallback(step, op, late.hint_for != 0 ? late.hint_for : late.node);
}

bool Storing::OnResponse(const NodeStep& step, Operation* op, NodeId from,
                         const MergeResponse& response) {
  const Asked* const asked = op->FindAsked(from);
  if (op->stage != Stage::kStoring || asked == nullptr) return false;
  op->placement = std::max(op->placement, response.placement);
  if (response.stored) {
    AddCopy(*context_, step.now, {from, asked->hint_for, response.holders}, op->transfer_us,
            &op->write);
    if (WantsReports(*op)) TakeReport(step, op, response);
  } else {
    ReplaceLate(step, op, static_cast<size_t>(asked - op->asked.data()));
  }
  return true;
}

void Storing::TakeReport(const NodeStep& step, Operation* op, const MergeResponse& response) {
  if (response.behind) HearAllReplicas(*context_, step.now, op);
  if (response.report.empty()) return;
  Unreplaced unreplaced;
  if (!ReadReport(response.report, op->Ref(), &unreplaced)) ++context_->counters.messages_bad;
  NoteUnreplaced(op, unreplaced);
}

void Storing::OnPeerLost(const NodeStep& step, Operation* op, NodeId peer) {
  for (size_t at = 0; at < op->asked.size(); ++at) {
    if (op->asked[at].node == peer) ReplaceLate(step, op, at);
  }
}

void Storing::OnTimeout(const NodeStep& step, Operation* op) {
  for (const Asked& asked : op->asked) {
    if (op->AwaitsCopyOf(asked.node)) context_->liveness.Suspect(asked.node);
  }
  for (size_t at = 0, count = op->asked.size(); at < count; ++at) ReplaceLate(step, op, at);
  StoreAgain(step, op);
}

bool Storing::IsQuorum(const Operation& op, std::span<const NodeId> replicas,
                       NodeId besides) const {
  if (op.write.Enough(replicas, besides)) return true;
  if (!context_->ring->in_motion()) return false;
  NodeList down;
  for (const NodeId node : replicas) {
    if (!context_->liveness.IsAlive(node) || op.HasFailed(node)) down.push_back(node);
  }
  return op.write.EnoughInMotion(replicas, down, besides);
}

bool Storing::HasQuorum(const Operation& op, NodeId besides) const {
  bool is_quorum = true;
  ForEachSlot(op, [&](uint16_t slot) {
    is_quorum = is_quorum && IsQuorum(op, context_->ring->Replicas(slot), besides) &&
                IsQuorum(op, context_->ring->OtherReplicas(slot), besides);
  });
  return is_quorum;
}

// Whether enough nodes have stored the write, or may still store it.
bool Storing::HopesForQuorum(const Operation& op) const {
  const uint16_t slot = op.slot();
  return op.write.MayBeEnough(context_->ring->Replicas(slot), op.asked, op.failed) &&
         op.write.MayBeEnough(context_->ring->OtherReplicas(slot), op.asked, op.failed);
}

void Storing::AwaitHolders(const NodeStep& step, Operation* op) {
  SettleDebts(context_, step, op);
  if (!op->write.has_debts()) return;
  op->hedge_us = std::min(op->hedge_us, op->write.DebtsDueUs());
  operations_->Schedule(*op);
}

bool Storing::ReachesQuorum(const NodeStep& step, Operation* op) {
  if (op->cache && op->cache->IsOverdue(step.now)) op->sloppy = true;
  const bool has_reached = op->is_round() ? op->round->stored : op->answered;
  if (has_reached) return false;
  if (op->write.has_debts() && !HasQuorum(*op)) AwaitHolders(step, op);
  if (!HasQuorum(*op)) return false;
  if (!op->write.AllReplicas(context_->ring->Replicas(op->slot())) && !op->write.has_debts() &&
      operations_->AwaitsReplicas(op, step.now)) {
    StoreOnOthers(step, op);
    return false;
  }
  if (op->hedge_us != kNoDeadline) {  // a round uses it for its waiting clients next
    op->hedge_us = kNoDeadline;
    operations_->Schedule(*op);
  }
  op->sloppy = op->sloppy || !op->write.AllReplicas(context_->ring->Replicas(op->slot())) ||
               !op->write.AllReplicas(context_->ring->OtherReplicas(op->slot()));
  context_->counters.sloppy_writes += op->sloppy ? 1 : 0;
  return true;
}

void Storing::AnswerWrite(const NodeStep& step, Operation* op) {
  const NodeId self = context_->self();
  const bool own_counts = op->write.HasStored(self) && !HasQuorum(*op, self);
  const uint64_t after = own_counts ? op->after : 0;
  // In a cache the answer waits while more replicas have leases than have stored the write.
  const auto leased = static_cast<uint8_t>(
      op->sloppy ? op->write.ReplicasOf(context_->ring->Replicas(op->slot())) + 1 : 0);
  if (op->type == OperationType::kPut) {
    AnswerClient(context_, step, op, after, PutAnswer{std::move(op->put_context), op->fresh},
                 leased);
  } else {
    CHECK(op->type == OperationType::kDelete);
    AnswerClient(context_, step, op, after, DeleteAnswer{op->read.found}, leased);
  }
}

}  // namespace cartwheel
