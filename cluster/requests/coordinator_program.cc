// Coordinator, programs on their way: sends each to its slot's home, and the answer to its client.
#include <algorithm>
#include <utility>

#include "cluster/requests/coordinator.h"
#include "cluster/requests/coordinator_slices.h"
#include "commands/collections/put_back.h"
#include "commands/node_programs.h"

namespace cartwheel {

void Coordinator::Start(const Turn& turn, uint64_t client, ProgramOperation&& operation) {
  ++context_->counters.programs;
  if (MayWait(operation.call)) return StartWaiter(turn, client, std::move(operation));
  PassOn(turn, AllocateProgram(turn, client, std::move(operation)));
}

Coordinator::Operation* Coordinator::AllocateProgram(const Turn& turn, uint64_t client,
                                                     ProgramOperation&& operation) {
  Operation* op = AllocateAt(turn, What::kProgram, {context_->SlotOf(operation.key), 0, 0});
  op->key = std::move(operation.key);
  op->client = client;
  op->r = context_->ROf(operation.r);
  op->w = context_->WOf(operation.w);
  op->call = std::move(operation.call);
  // The group's last move may be on the home alone. If the next move spread without it, the group
  // would skip entries. A second answer shows the gap, and the round then sends the whole stream.
  if (op->r == 1 && op->w > 1 && context_->ring->n() > 1 && MovesGroup(op->call)) op->r = 2;
  AllowTransfer(op, GrowthOf(op->call, context_->options.programs));
  return op;
}

// If this node is the home of the ended collection, deletes it. No client waits for the answer. The
// event also ends elements on a replica that got a PERSIST while it was cut off. So the home first
// asks all replicas. An absent replica delays the deletion for ten minutes at most.
void Coordinator::DeleteEnded(const Turn& turn, const EndedKey& ended) {
  constexpr int64_t kPatienceMs = 600'000;
  const Key& key = ended.key;
  const uint16_t slot = context_->SlotOf(key);
  if (context_->homes.Of(slot) != context_->self()) return;
  const bool asks_all = turn.now.wall_ms - ended.expired_at_ms < kPatienceMs;
  const auto replicas = context_->ring->Replicas(slot);
  if (asks_all && !std::all_of(replicas.begin(), replicas.end(), [&](NodeId node) {
        return node == context_->self() || context_->liveness.IsAlive(node);
      })) {
    return;
  }
  ProgramCall call;
  call.commands.push_back({key.db, &kExpireKey, {kExpireKey.name, key.bytes}});
  std::string bytes;
  EncodeCall(call, &bytes);
  const uint8_t r = asks_all ? context_->ring->n() : 0;
  Start(turn, kNobody, ProgramOperation{.key = key, .call = std::move(bytes), .r = r});
}

// Sends the program to the first live node that has room. The nodes in `asked` have refused it, and
// have written nothing.
void Coordinator::PassOn(const Turn& turn, Operation* op) {
  const uint16_t slot = op->position.slot;
  const auto may_act = [&](NodeId node) {
    if (std::any_of(op->asked.begin(), op->asked.end(),
                    [node](const Asked& asked) { return asked.node == node; })) {
      return false;
    }
    if (node != context_->self()) return context_->liveness.IsAlive(node);
    return op->when_full || !context_->replica.engine()->Full();
  };
  op->stage = Stage::kForwarded;
  const auto list = context_->ring->PreferenceList(slot);
  auto able = std::find_if(list.begin(), list.end(), [&](NodeId node) {
    return may_act(node) && !context_->homes.IsOffDuty(node);
  });
  if (able == list.end()) able = std::find_if(list.begin(), list.end(), may_act);
  if (able == list.end() && !op->asked.empty() && !op->when_full && !NeedsRoom(op->call)) {
    op->when_full = true;
    op->asked.clear();
    return PassOn(turn, op);
  }
  if (able == list.end() && !op->asked.empty()) {
    op->parked = true;
    return FinishProgram(turn, op, 0,
                         Status{ErrorCode::kFull, "no room on the nodes that store this key"});
  }
  const NodeId first = context_->homes.Of(slot);
  NodeId home = able != list.end() ? *able : first;
  if (first == context_->self() && home != first) ++context_->counters.disk_full_refusals;
  op->passed = home != first;  // the first has no room
  if (home == context_->self() && !op->cleared) {
    // While reads switch, the old home may still be at work, so ask it first. It runs the program,
    // or says that it has stopped.
    const NodeId before = context_->homes.OldHomeOf(slot);
    if (before != 0) home = before;
  }
  if (home == context_->self() && holds_) return Park(turn, op, false);
  Lane& lane = lanes_[slot];
  if (!lane.waiting.empty() || (lane.in_flight > 0 && lane.home != home)) {
    // If nothing is in flight, only a deadline resumes the lane.
    return Park(turn, op, lane.in_flight == 0 || lane.refused);
  }
  lane.home = home;
  ++lane.in_flight;
  op->parked = false;
  SendProgram(turn, op, home);
}

// The program waits until its lane is empty. After a refusal it waits a moment longer.
void Coordinator::Park(const Turn& turn, Operation* op, bool refused) {
  Lane& lane = lanes_[op->position.slot];
  lane.waiting.push_back(op->id);
  lane.refused = lane.refused || refused;
  op->parked = true;
  op->timeout_us = kNever;
  op->hedge_us = refused ? turn.now.mono_us + context_->options.hedge_delay_ms * 1000 : kNever;
  Schedule(*op);
}

void Coordinator::SendProgram(const Turn& turn, Operation* op, NodeId node) {
  const uint16_t slot = op->position.slot;
  op->asked.push_back({.node = node});
  op->hedge_us = kNever;  // the program may run from now on, so no other node is asked
  const bool needs_witnesses =
      node != context_->self() || (op->ticket.number != 0 && context_->state->members.size() > 1);
  if (op->peer == 0) op->name = needs_witnesses ? context_->NewOperation() : 0;
  if (node == context_->self()) {
    // The round has deadlines of its own.
    op->timeout_us = kNever;
    op->final_us += context_->options.hedge_delay_ms * 1000;
    Schedule(*op);
    return RunHere(
        turn, slot, op->r, op->w,
        {node, op->id, op->call, op->when_full, op->ticket, op->since, op->name, turn.now.mono_us});
  }
  if (op->peer == 0) op->placement = context_->ring->in_motion() ? 0 : context_->placement();
  op->timeout_us = turn.now.mono_us + StepUs(*op);
  Schedule(*op);
  turn.RequestWith(node,
                   ProgramRequest{.request = op->id,
                                  .epoch = context_->epoch(),
                                  .slot = slot,
                                  .r = op->r,
                                  .w = op->w,
                                  .passed = op->passed,
                                  .when_full = op->when_full,
                                  .stamp = context_->StampOf(turn.now),
                                  .ticket = op->ticket,
                                  .since = op->since,
                                  .name = op->name,
                                  .age_us = op->peer == 0 ? 0 : turn.now.mono_us - op->started_us,
                                  .placement = op->placement},
                   op->call);
}

void Coordinator::LeaveLane(const Turn& turn, uint16_t slot) {
  const auto found = lanes_.find(slot);
  if (--found->second.in_flight > 0) return;
  if (found->second.waiting.empty()) {
    lanes_.erase(found);
  } else if (!found->second.refused) {
    ResumeLane(turn, slot);
  }
}

void Coordinator::ResumeLane(const Turn& turn, uint16_t slot) {
  const auto found = lanes_.find(slot);
  if (found == lanes_.end() || found->second.in_flight > 0) return;
  std::vector<uint64_t> waiting = std::move(found->second.waiting);
  lanes_.erase(found);
  // Programs that came back are older than those that never left.
  std::ranges::sort(waiting, {}, [this](uint64_t id) { return operations_[IndexOf(id)]->serial; });
  for (const uint64_t id : waiting) {
    Operation* op = Find(id);
    if (op != nullptr) PassOn(turn, op);
  }
}

// Runs a peer's program here: this node has turned out to be its home.
void Coordinator::RunForPeer(const Turn& turn, Operation* op) {
  Round::Entry entry{op->peer,  op->client, std::move(op->call), op->when_full, op->ticket,
                     op->since, op->name,   op->started_us,      op->placement};
  const uint16_t slot = op->position.slot;
  const uint8_t r = op->r;
  const uint8_t w = op->w;
  Free(op);
  RunHere(turn, slot, r, w, std::move(entry));
}

void Coordinator::GoOn(const Turn& turn) {
  holds_ = false;
  for (const uint64_t id : std::exchange(held_, {})) {
    Operation* op = Find(id);
    if (op != nullptr) PassOnHeld(turn, op);
  }
  for (size_t i = 0, count = operations_.size(); i < count; ++i) {
    const Operation& op = *operations_[i];
    if (op.stage == Stage::kForwarded && op.parked) ResumeLane(turn, op.position.slot);
  }
}

// Sends a peer's program to the home that the slot has now.
void Coordinator::PassOnHeld(const Turn& turn, Operation* op) {
  op->parked = false;
  const NodeId home = context_->homes.Of(op->position.slot);
  if (home == context_->self()) return RunForPeer(turn, op);
  SendProgram(turn, op, home);
}

bool Coordinator::ServesPeers() const {
  return std::any_of(operations_.begin(), operations_.end(), [](const auto& op) {
    return op->stage == Stage::kForwarded && op->peer != 0;
  });
}

void Coordinator::OnProgramResponse(const Turn& turn, NodeId from, ProgramResponse&& response,
                                    uint64_t after) {
  Operation* op = Find(response.request);
  if (op == nullptr || op->stage != Stage::kForwarded || op->parked) return;
  if (op->asked.empty() || op->asked.back().node != from) return;
  if (response.status == ProgramStatus::kUnderWay) {
    AllowTransfer(op, response.bytes);
    Slices(this, turn, op).Prolong();
  }
  const uint16_t slot = op->position.slot;
  const bool moved_on =
      response.status == ProgramStatus::kElsewhere && from == context_->homes.OldHomeOf(slot);
  const bool has_popped = op->ticket.number != 0 && response.outcome.changed &&
                          from != context_->self() && TakesElementsAway(op->call);
  if (op->peer != 0) {
    if (moved_on) return RunForPeer(turn, op);
    if (has_popped && op->peer == op->ticket.node)
      keeper_.Keep(op->peer, op->name, op->call, response.outcome.reply, op->started_us, turn.now);
    response.request = op->client;
    response.placement = context_->placement();
    turn.Respond(op->peer, response, after);
    if (response.status != ProgramStatus::kUnderWay) Free(op);
    return;
  }
  if (has_popped) keeper_.NoteAnswered(from, op->name, after, turn.now);
  op->sloppy = response.sloppy;
  std::string& text = response.outcome.reply;
  switch (response.status) {
    case ProgramStatus::kDone:
      if (PutsBackIfGone(turn, *op, text)) return FinishProgram(turn, op, after, Unknown{});
      return FinishProgram(turn, op, after, ProgramAnswer{std::move(response.outcome)});
    case ProgramStatus::kWaits: return FallAsleep(turn, op, response);
    case ProgramStatus::kNoQuorum:
      if (GoesOnWaiting(*op, response.which)) {
        WaitAgain(*op);
        Free(op);
        return LeaveLane(turn, slot);
      }
      if (response.which == 'W') NoteLost(turn, *op);
      ++context_->counters.no_quorum;
      return FinishProgram(turn, op, after,
                           NoQuorum{response.which, response.needed, response.answered});
    case ProgramStatus::kFailed:
      return FinishProgram(turn, op, after, Status{ErrorCode::kIo, std::move(text)});
    case ProgramStatus::kTooMany:
      return FinishProgram(turn, op, after, Status{ErrorCode::kTooMany, std::move(text)});
    case ProgramStatus::kBusy:
      return FinishProgram(turn, op, after, Status{ErrorCode::kBusy, std::move(text)});
    case ProgramStatus::kScattered: return FinishProgram(turn, op, after, Scattered{});
    case ProgramStatus::kUnderWay: return;
    case ProgramStatus::kFull: break;  // the node stays in `asked`
    case ProgramStatus::kElsewhere:
      op->cleared = moved_on;
      op->asked.clear();
      break;
    case ProgramStatus::kLate: op->asked.clear(); break;  // it never ran
  }
  Renumber(op);  // the node that refused it ignores the old id
  Park(turn, op, !moved_on && response.status != ProgramStatus::kFull);
  LeaveLane(turn, slot);
}

bool Coordinator::RememberProgram(NodeId from, uint64_t request) {
  if (!recent_programs_.insert({from, request}).second) return false;
  recent_programs_order_.push_back({from, request});
  if (recent_programs_order_.size() > kRecentPrograms) {
    recent_programs_.erase(recent_programs_order_.front());
    recent_programs_order_.pop_front();
  }
  return true;
}

}  // namespace cartwheel
