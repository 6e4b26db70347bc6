#include "cluster/requests/programs/forwarder.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "cluster/requests/operations/client_answers.h"
#include "commands/collections/put_back.h"

namespace cartwheel {

// Answers the client with one of the types of Answer::result.
template <typename T>
void Forwarder::Finish(const NodeStep& step, Operation* op, uint64_t after, T&& result) {
  if (op->ticket.number != 0 && op->peer == 0) clients_->OnAnswered(step, *op);
  if (op->puts_back != 0) lost_pops_->OnPutBack(op->puts_back, result);
  AnswerClient(context_, step, op, after, std::forward<T>(result));
  Drop(step, op);
}

// Frees the program. If it was in flight, the next ones of its lane may follow.
void Forwarder::Drop(const NodeStep& step, Operation* op) {
  const bool in_lane = op->peer == 0 && !op->parked;
  const uint32_t lane = LaneOf(*op);
  operations_->Free(op);
  if (in_lane) LeaveLane(step, lane);
}

void Forwarder::Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
  ++context_->counters.programs;
  if (client != kNobody) context_->counters.updates += CountUpdates(operation.call);
  if (MayWait(operation.call))
    return TryNext(step, clients_->Add(step, client, std::move(operation)));
  PassOn(step, AllocateProgram(step, client, std::move(operation)));
}

void Forwarder::TryNext(const NodeStep& step, uint64_t number) {
  std::optional<WaitingClients::Try> next = clients_->NextTry(step, number);
  if (!next) return;
  Operation* const op = AllocateProgram(step, next->client, std::move(next->program));
  op->ticket = next->ticket;
  op->since = next->since;
  PassOn(step, op);
}

void Forwarder::PutBack(const NodeStep& step, uint64_t name, ProgramOperation&& operation) {
  Operation* const op = AllocateProgram(step, kNobody, std::move(operation));
  op->puts_back = name;
  PassOn(step, op);
}

Operation* Forwarder::AllocateProgram(const NodeStep& step, uint64_t client,
                                      ProgramOperation&& operation) {
  Operation* op = operations_->AllocateAt(step, OperationType::kProgram,
                                          {context_->SlotOf(operation.key), 0, 0});
  op->key = std::move(operation.key);
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->w = context_->WOf(operation.w);
  op->call = std::move(operation.call);
  // The group's last move may be on the home alone. If the next move spread without it, the group
  // would skip entries. A second answer shows the gap, and the round then sends the whole stream.
  if (op->r == 1 && op->w > 1 && context_->ring->n() > 1 && MovesGroup(op->call)) op->r = 2;
  operations_->AllowTransfer(op, GrowthOf(op->call, context_->options.programs));
  return op;
}

// Sends the program to the first live node that has room. The nodes in `asked` have refused it, and
// have written nothing. A node that only a peer reaches gets the program through that peer.
void Forwarder::PassOn(const NodeStep& step, Operation* op) {
  const uint16_t slot = op->slot();
  const Homes& homes = context_->homes;
  const auto may_act = [&](NodeId node) {
    const NodeId way = homes.WayTo(node);
    if (op->FindAsked(way != 0 ? way : node) != nullptr) return false;
    if (node != context_->self()) return way != 0 || homes.MayBeHome(node);
    return op->when_full || !context_->replica.disk().Full();
  };
  op->stage = Stage::kForwarded;
  const auto list = context_->ring->PreferenceList(slot);
  auto able = std::find_if(list.begin(), list.end(),
                           [&](NodeId node) { return may_act(node) && homes.MayBeHome(node); });
  if (able == list.end()) able = std::find_if(list.begin(), list.end(), may_act);
  if (able == list.end() && !op->asked.empty() && !op->when_full && !NeedsRoom(op->call)) {
    op->when_full = true;
    op->asked.clear();
    return PassOn(step, op);
  }
  if (able == list.end() && !op->asked.empty()) {
    op->parked = true;
    return Finish(step, op, 0,
                  Status{ErrorCode::kFull, "no room on the nodes that store this key"});
  }
  const NodeId first = homes.Of(slot);
  NodeId home = able != list.end() ? *able : first;
  if (first == context_->self() && home != first) ++context_->counters.disk_full_refusals;
  op->passed = home != first;  // the slot's usual home has no room
  if (home == context_->self() && !op->cleared) {
    // While reads switch, the old home may still be at work, so ask it first. It runs the program,
    // or says that it has stopped.
    const NodeId before = homes.OldHomeOf(slot);
    if (before != 0) home = before;
  }
  if (home == context_->self() && hand_over_->holds()) return Park(step, op, false);
  if (const NodeId way = homes.WayTo(home); way != 0) {
    home = way;
  } else if (homes.IsInDoubt(home)) {
    return Park(step, op, false);
  }
  Lane& lane = lanes_[LaneOf(*op)];
  if (!lane.waiting.empty() || (lane.in_flight > 0 && lane.home != home)) {
    // If nothing is in flight, only a deadline resumes the lane.
    return Park(step, op, lane.in_flight == 0 || lane.refused);
  }
  lane.home = home;
  ++lane.in_flight;
  op->parked = false;
  SendProgram(step, op, home);
}

// The program waits until its lane is empty. After a refusal it waits a moment longer.
void Forwarder::Park(const NodeStep& step, Operation* op, bool refused) {
  Lane& lane = lanes_[LaneOf(*op)];
  lane.waiting.push_back(op->id);
  lane.refused = lane.refused || refused;
  op->parked = true;
  op->timeout_us = kNoDeadline;
  op->hedge_us = refused ? step.now.mono_us + context_->timeouts.HedgeUs() : kNoDeadline;
  operations_->Schedule(*op);
}

void Forwarder::SendProgram(const NodeStep& step, Operation* op, NodeId node) {
  const uint16_t slot = op->slot();
  op->asked.push_back({.node = node});
  op->hedge_us = kNoDeadline;  // the program may run from now on, so no other node is asked
  const bool needs_witnesses =
      node != context_->self() || (op->ticket.number != 0 && context_->state->members.size() > 1);
  if (op->peer == 0) op->name = needs_witnesses ? context_->NewOperation() : 0;
  if (node == context_->self()) {
    // The round has deadlines of its own. Only the first try extends the final one.
    op->timeout_us = kNoDeadline;
    if (!std::exchange(op->tried_here, true)) op->final_us += context_->timeouts.HedgeUs();
    operations_->Schedule(*op);
    return home_->Run(
        step, slot, op->r, op->w,
        {node, op->id, op->call, op->when_full, op->ticket, op->since, op->name, step.now.mono_us});
  }
  if (op->peer == 0) op->placement = context_->ring->in_motion() ? 0 : context_->placement();
  op->timeout_us = step.now.mono_us + operations_->StageUs(*op);
  // If the home stays silent, the peers' verdict on it should be there at the timeout.
  if (op->peer == 0) op->hedge_us = op->timeout_us - context_->timeouts.ReplicaUs() / 2;
  operations_->Schedule(*op);
  step.RequestWith(node,
                   ProgramRequest{.request = op->id,
                                  .epoch = context_->epoch(),
                                  .slot = slot,
                                  .r = op->r,
                                  .w = op->w,
                                  .passed = op->passed,
                                  .when_full = op->when_full,
                                  .stamp = context_->StampOf(step.now),
                                  .ticket = op->ticket,
                                  .since = op->since,
                                  .name = op->name,
                                  .age_us = op->peer == 0 ? 0 : step.now.mono_us - op->started_us,
                                  .placement = op->placement},
                   op->call);
}

void Forwarder::RunForPeer(const NodeStep& step, Operation* op) {
  Round::Entry entry{op->peer,  op->client, std::move(op->call), op->when_full, op->ticket,
                     op->since, op->name,   op->started_us,      op->placement};
  const uint16_t slot = op->slot();
  const uint8_t r = op->r;
  const uint8_t w = op->w;
  operations_->Free(op);
  home_->Run(step, slot, r, w, std::move(entry));
}

void Forwarder::StepAside(const NodeStep& step, Operation* op) {
  if (op->peer != 0 || op->is_aside) return;
  const uint32_t left = LaneOf(*op);
  op->is_aside = true;
  ++lanes_[LaneOf(*op)].in_flight;
  LeaveLane(step, left);
}

void Forwarder::LeaveLane(const NodeStep& step, uint32_t number) {
  const auto found = lanes_.find(number);
  CHECK(found != lanes_.end() && found->second.in_flight > 0);
  if (--found->second.in_flight > 0) return;
  if (found->second.waiting.empty()) {
    lanes_.erase(found);
  } else if (!found->second.refused) {
    ResumeLane(step, number);
  }
}

void Forwarder::ResumeLane(const NodeStep& step, uint32_t number) {
  const auto found = lanes_.find(number);
  if (found == lanes_.end() || found->second.in_flight > 0) return;
  std::vector<uint64_t> waiting = std::move(found->second.waiting);
  lanes_.erase(found);
  // Programs that came back are older than those that never left.
  operations_->SortOldestFirst(&waiting);
  for (const uint64_t id : waiting) {
    Operation* op = operations_->Find(id);
    if (op != nullptr) PassOn(step, op);
  }
}

void Forwarder::OnPauseOver(const NodeStep& step, const Operation& op) {
  const auto lane = lanes_.find(LaneOf(op));
  if (lane != lanes_.end()) lane->second.refused = false;
  ResumeLane(step, LaneOf(op));
}

void Forwarder::ResumeAll(const NodeStep& step) {
  operations_->ForEach([&](const Operation* op) {
    if (op->stage == Stage::kForwarded && op->parked) ResumeLane(step, LaneOf(*op));
  });
}

void Forwarder::OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                           uint64_t after) {
  Operation* op = operations_->Find(response.request);
  if (op == nullptr || op->stage != Stage::kForwarded || op->parked) return;
  if (op->asked.empty() || op->asked.back().node != from) return;
  if (response.status == ProgramStatus::kUnderWay) {
    operations_->AllowTransfer(op, response.bytes);
    operations_->Prolong(step, op);
  }
  const uint16_t slot = op->slot();
  const bool moved_on =
      response.status == ProgramStatus::kElsewhere && from == context_->homes.OldHomeOf(slot);
  const bool has_popped = op->ticket.number != 0 && response.outcome.changed &&
                          from != context_->self() && TakesElementsAway(op->call);
  if (op->peer != 0) {
    if (moved_on) return RunForPeer(step, op);
    if (has_popped && op->peer == op->ticket.node)
      keeper_->Keep(op->peer, op->name, op->call, response.outcome.reply, op->started_us, step.now);
    response.request = op->client;
    response.slot = slot;
    response.placement = context_->placement();
    step.Respond(op->peer, response, after);
    if (response.status != ProgramStatus::kUnderWay) operations_->Free(op);
    return;
  }
  if (has_popped) keeper_->NoteAnswered(from, op->name, after, step.now);
  ActOn(step, op, std::move(response), after, moved_on);
}

// Acts on the home's answer to a program of this node. `moved_on`: the slot's old home has stopped.
void Forwarder::ActOn(const NodeStep& step, Operation* op, ProgramResponse&& response,
                      uint64_t after, bool moved_on) {
  op->sloppy = response.sloppy;
  std::string& text = response.outcome.reply;
  switch (response.status) {
    case ProgramStatus::kDone:
      if (PutsBackIfGone(step, *op, text)) return Finish(step, op, after, Unknown{});
      return Finish(step, op, after, ProgramAnswer{std::move(response.outcome)});
    case ProgramStatus::kWaits:
      return clients_->NoteWaiting(*op, response) ? Drop(step, op) : FinishUnknown(step, op);
    case ProgramStatus::kNoQuorum:
      if (clients_->GoesOnWaiting(*op, response.which)) {
        clients_->WaitAgain(*op);
        return Drop(step, op);
      }
      if (response.which == 'W') NoteLost(step, *op);
      ++context_->counters.no_quorum;
      return Finish(step, op, after, NoQuorum{response.which, response.needed, response.answered});
    case ProgramStatus::kFailed:
      return Finish(step, op, after, Status{ErrorCode::kIo, std::move(text)});
    case ProgramStatus::kTooMany:
      return Finish(step, op, after, Status{ErrorCode::kTooMany, std::move(text)});
    case ProgramStatus::kBusy:
      return Finish(step, op, after, Status{ErrorCode::kBusy, std::move(text)});
    case ProgramStatus::kScattered: return Finish(step, op, after, Scattered{});
    case ProgramStatus::kUnderWay: return;
    case ProgramStatus::kFull: break;  // the node stays in `asked`
    case ProgramStatus::kElsewhere:
      op->cleared = moved_on;
      op->asked.clear();
      break;
    case ProgramStatus::kLate: op->asked.clear(); break;  // it never ran
  }
  operations_->Renumber(op);  // the node that refused it ignores the old id
  Park(step, op, !moved_on && response.status != ProgramStatus::kFull);
  LeaveLane(step, LaneOf(*op));
}

void Forwarder::OnFinal(const NodeStep& step, Operation* op) {
  if (!op->parked) {
    NoteLost(step, *op);
    return FinishUnknown(step, op);
  }
  // All nodes have refused the program.
  if (clients_->GoesOnWaiting(*op, 'R')) {
    clients_->WaitAgain(*op);
    return Drop(step, op);
  }
  ++context_->counters.no_quorum;
  Finish(step, op, 0, NoQuorumOf(*context_->ring, *op, 'R'));
}

void Forwarder::FinishUnknown(const NodeStep& step, Operation* op) {
  Finish(step, op, 0, Unknown{});
}

void Forwarder::NoteLost(const NodeStep& step, const Operation& op) {
  if (op.ticket.number != 0 && op.peer == 0 && op.name != 0)
    lost_pops_->Add(op.name, op.key, op.call, step.now);
}

// A client may go away while its pop is under way.
bool Forwarder::PutsBackIfGone(const NodeStep& step, const Operation& op, std::string_view reply) {
  if (op.ticket.number == 0 || clients_->EndOf(op) != WaitEnd::kGone || !TakesElementsAway(op.call))
    return false;
  const uint64_t name = context_->NewOperation();
  lost_pops_->Add(name, op.key, op.call, step.now);
  lost_pops_->Found(name, reply, step.now);
  return true;
}

}  // namespace cartwheel
