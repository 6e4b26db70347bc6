#include "cluster/requests/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/requests/home/ended_collections.h"
#include "cluster/requests/operations/candidates.h"
#include "cluster/requests/operations/client_answers.h"

namespace cartwheel {
namespace {

// If a tick is later than this, it suspects no peer of a stall: answers may wait in the sockets.
constexpr int64_t kLateForDoubtUs = 5'000;

}  // namespace

void Coordinator::DeleteEnded(const Turn& turn, const EndedKey& ended) {
  auto deletion = DeletionOf(*context_, ended, turn.now);
  if (deletion) forwarder_.Start(turn, kNobody, *std::move(deletion));
}

void Coordinator::AfterRead(const Turn& turn, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  switch (op->type) {
    case OperationType::kRead: return reads_.AfterRead(turn, op, progress);
    case OperationType::kDelete: return writes_.AfterRead(turn, op, progress);
    case OperationType::kRound: return driver_.AfterRead(turn, op, progress);
    case OperationType::kProgram:
    case OperationType::kPut: CHECK(false);
  }
}

void Coordinator::CheckWrite(const Turn& turn, Operation* op) {
  op->is_round() ? driver_.CheckWrite(turn, op) : storing_.CheckWrite(turn, op);
}

void Coordinator::OnReadResponse(const Turn& turn, NodeId from, const ReadResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op != nullptr) AfterRead(turn, op, quorum_.OnResponse(turn, op, from, response));
}

void Coordinator::OnConfirmResponse(const Turn& turn, NodeId from,
                                    const ConfirmResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op != nullptr) AfterRead(turn, op, confirmation_.OnResponse(turn, op, from, response));
}

void Coordinator::OnMergeResponse(const Turn& turn, NodeId from, const MergeResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op != nullptr && storing_.OnResponse(turn, op, from, response)) CheckWrite(turn, op);
}

// Other replicas would need as long, so the operation stops hedging.
void Coordinator::OnLargeAnswer(const Turn& turn, NodeId from, const LargeAnswer& answer) {
  Operation* op = operations_.Find(answer.request);
  if (op == nullptr || !op->WasAsked(from)) return;
  const bool writes = op->stage == Stage::kMinting || op->stage == Stage::kStoring;
  if (op->stage != Stage::kReading && (!writes || op->is_round())) return;
  if (NodeContext::TransferUs(answer.bytes) <= op->transfer_us) return;
  op->hedge_us = kNoDeadline;
  operations_.AllowTransfer(op, answer.bytes);
  if (op->is_round()) answers_.SayUnderWay(turn, *op->round, answer.bytes);
}

void Coordinator::OnMemoryReady(const Turn& turn, uint64_t id) {
  Operation* op = operations_.Find(id);
  if (op == nullptr || op->stage != Stage::kWarming) return;
  op->warm = true;
  if (op->type == OperationType::kPut) return minting_.TryFirstMinter(turn, op);
  op->is_round() ? driver_.Run(turn, op) : AfterRead(turn, op, quorum_.Begin(turn, op));
}

void Coordinator::OnPeerLost(const Turn& turn, NodeId peer) {
  clients_.RenewSoon();
  inquiries_.Inquire(turn, peer, true);
  tickets_.LoseTickets(turn, peer);
  operations_.ForEach([&](Operation* op) {
    if (op->FindAsked(peer) == nullptr) return;
    if (op->stage == Stage::kReading) {
      AfterRead(turn, op, quorum_.OnPeerLost(turn, op, peer));
    } else if (op->stage == Stage::kMinting) {
      minting_.OnPeerLost(turn, op, peer);
    } else if (op->stage == Stage::kStoring) {
      storing_.OnPeerLost(turn, op, peer);
      CheckWrite(turn, op);
    }
  });
}

void Coordinator::OnPlacementChanged(const Turn& turn) {
  clients_.RenewSoon();
  tickets_.OpenAllGates(turn);
  hand_over_.OnPlacementChanged();
  operations_.ForEach([&](Operation* op) {
    // The program's home may now refuse it.
    if (op->stage == Stage::kForwarded && !op->parked && op->peer == 0 && op->placement != 0)
      forwarder_.CloseLane(op->slot());
    if (!op->is_round()) return;
    op->round->settled = false;
    if (op->round->slots.size() > 1 && op->HasNotRun()) lines_.Split(turn, op);
  });
  operations_.ForEach([&](Operation* op) { FollowPlacement(turn, op); });
}

// Reads start again with the new replicas. Writes also send their deltas to the new replicas.
// Programs go to the new home once the ring rests.
void Coordinator::FollowPlacement(const Turn& turn, Operation* op) {
  if (hand_over_.IsForAnother(*op)) {
    driver_.Refuse(turn, op, {.status = ProgramStatus::kElsewhere, .outcome = {}});
  } else if (op->stage == Stage::kReading ||
             (op->stage == Stage::kWarming && op->type != OperationType::kPut)) {
    if (op->is_round()) return driver_.ConfirmAgain(turn, op);
    operations_.Renumber(op);
    AfterRead(turn, op, quorum_.Begin(turn, op));
  } else if (op->stage == Stage::kCollecting) {
    driver_.AskNext(turn, op->slot());
  } else if (op->stage == Stage::kStoring) {
    storing_.StoreOnOthers(turn, op);
    CheckWrite(turn, op);
  } else if (op->stage == Stage::kForwarded && op->parked) {
    op->hedge_us = turn.now.mono_us;
    operations_.Schedule(*op);
  }
}

void Coordinator::Hold(const Turn& turn) {
  hand_over_.set_holds(true);
  tickets_.OpenAllGates(turn);
}

void Coordinator::GoOn(const Turn& turn) {
  hand_over_.set_holds(false);
  peer_programs_.PassOnHeld(turn);
  forwarder_.ResumeAll(turn);
}

// One task may add others. The loop runs them in turn, so that none runs inside another.
void Coordinator::FinishWaits(const Turn& turn) {
  LocalWrites& local = context_->local_writes;
  while (true) {
    if (local.has_changed()) {
      for (const Key& key : local.TakeChanged()) summoner_.Look(turn, key, true, 0);
    } else if (!tasks_.served.empty()) {
      for (const uint64_t round : std::exchange(tasks_.served, {})) answers_.EndCall(turn, round);
    } else if (!tasks_.dismissed.empty()) {
      for (const TicketId& id : std::exchange(tasks_.dismissed, {}))
        summoner_.TakeBack(turn, id, 0);
    } else if (!tasks_.returned.empty()) {
      for (const uint64_t ticket : std::exchange(tasks_.returned, {})) {
        tickets_.GiveUp(turn, {context_->self(), ticket});
      }
    } else if (!tasks_.waits.empty()) {
      for (auto& [to, response] : std::exchange(tasks_.waits, {})) {
        answers_.Respond(turn, to, std::move(response));
      }
    } else if (!tasks_.to_call.empty()) {
      for (const TicketId& id : std::exchange(tasks_.to_call, {})) SendCall(turn, id);
    } else if (!tasks_.to_try.empty()) {
      for (const uint64_t number : std::exchange(tasks_.to_try, {}))
        forwarder_.TryNext(turn, number);
    } else if (!clients_.RenewIfAsked(turn)) {
      break;
    }
  }
  local.set_notes_changed(!room_.empty());
}

void Coordinator::SendCall(const Turn& turn, const TicketId& ticket) {
  if (ticket.node == context_->self()) return clients_.OnCalled(turn, ticket.node, ticket.number);
  turn.Request(ticket.node, TicketCall{context_->epoch(), ticket.number});
}

void Coordinator::Tick(const Turn& turn) {
  tickets_.Tick(turn);
  keeper_.Tick(turn);
  inquiries_.Tick(turn);
  clients_.Tick(turn);
  operations_.Tick(turn, [&](Operation* op) { OnDue(turn, op); });
}

int64_t Coordinator::NextDeadline() const {
  return std::min({operations_.NextDeadline(), clients_.NextDeadline(), keeper_.NextDeadline(),
                   inquiries_.NextDeadline(), gates_.NextDeadline()});
}

void Coordinator::Forgive(int64_t us) {
  gates_.Forgive(us);
  operations_.Forgive(us);
}

// One of the operation's deadlines has passed.
void Coordinator::OnDue(const Turn& turn, Operation* op) {
  if (op->final_us <= turn.now.mono_us) return OnFinal(turn, op);
  if (op->stage == Stage::kSliced) {
    return op->is_round() ? driver_.OnSlicesDue(turn, op) : minting_.TryFirstMinter(turn, op);
  }
  if (op->timeout_us > turn.now.mono_us) return OnHedge(turn, op);
  op->timeout_us = kNoDeadline;
  operations_.Schedule(*op);
  OnTimeout(turn, op);
}

void Coordinator::OnHedge(const Turn& turn, Operation* op) {
  const int64_t late_us = turn.now.mono_us - std::exchange(op->hedge_us, kNoDeadline);
  if (op->stage == Stage::kForwarded) {
    operations_.Schedule(*op);
    if (op->peer == 0 || op->parked) return forwarder_.OnPauseOver(turn, op->slot());
    if (peer_programs_.HasSilentHome(*op, turn.now.mono_us)) OnTimeout(turn, op);
  } else if (op->is_round() && op->round->stored) {
    // The clients that the round has called take too long.
    operations_.Schedule(*op);
    answers_.GiveUpCalls(turn, op);
  } else {
    if (late_us <= kLateForDoubtUs) DoubtSilent(context_, turn, *op);
    if (op->stage == Stage::kMinting) return minting_.Hedge(turn, op);
    AfterRead(turn, op, quorum_.Hedge(turn, op));
  }
}

void Coordinator::OnTimeout(const Turn& turn, Operation* op) {
  if (op->stage == Stage::kReading) {
    AfterRead(turn, op, quorum_.OnTimeout(turn, op));
  } else if (op->stage == Stage::kMinting) {
    minting_.OnTimeout(turn, op);
  } else if (op->stage == Stage::kStoring) {
    storing_.OnTimeout(turn, op);
    CheckWrite(turn, op);
  } else if (op->stage == Stage::kForwarded) {
    context_->liveness.Suspect(op->asked.back().node);
    clients_.RenewSoon();
    inquiries_.Inquire(turn, op->asked.back().node, false);
  }
}

void Coordinator::OnFinal(const Turn& turn, Operation* op) {
  if (op->stage == Stage::kFree) return;
  if (op->stage == Stage::kForwarded) return forwarder_.OnFinal(turn, op);
  if (op->is_round() && op->round->stored && answers_.GiveUpCalls(turn, op)) return;
  const char which = op->HasNotRun() && op->type != OperationType::kPut ? 'R' : 'W';
  if (op->is_round()) return driver_.EndWithoutQuorum(turn, op, which);
  AnswerNoQuorum(context_, turn, op, which);
  operations_.Free(op);
}

}  // namespace cartwheel
