#include "cluster/programs/forwarding/forwarder.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "cluster/links/long_turns.h"
#include "cluster/quorum/operations/client_answers.h"
#include "commands/collections/put_back.h"
#include "commands/programs.h"
#include "commands/reading_calls.h"

namespace cartwheel {

// Answers the client with one of the types of Answer::result.
template <typename T>
void Forwarder::Finish(const NodeStep& step, ForwardedProgram* program, uint64_t after,
                       T&& result) {
  if (program->head.may_wait() && program->is_own) clients_->OnAnswered(step, *program);
  if (program->puts_back != 0) lost_pops_->OnPutBack(program->puts_back, result);
  const ProgramHead& head = program->head;
  context_->load.Note(step.now.mono_us - head.sent_us, step.now.mono_us);
  // A peer's program gets no answer: the peer finds out by itself.
  if (program->is_own) {
    AddAnswer(context_, step, {program->client, head.slot, program->sloppy, head.w}, after,
              std::forward<T>(result));
  }
  Drop(step, program);
}

// Frees the program. If it was in flight, the next ones of its lane may follow.
void Forwarder::Drop(const NodeStep& step, ForwardedProgram* program) {
  const bool in_lane = program->is_own && program->IsUnderWay();
  const uint32_t lane = LaneOf(*program);
  programs_->Free(program);
  if (in_lane) LeaveLane(step, lane);
}

void Forwarder::Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
  ++context_->counters.programs;
  if (client != kNobody) context_->counters.updates += CountUpdates(operation.call);
  if (MayWait(operation.call))
    return TryNext(step, clients_->Add(step, client, std::move(operation)));
  PassOn(step, AddOwn(step, client, std::move(operation)));
}

void Forwarder::Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation) {
  ++context_->counters.writes;
  ProgramCall call;
  call.commands.push_back({operation.key.db, FindProgram("del"), {"del", operation.key.bytes}});
  std::string bytes;
  EncodeCall(call, &bytes);
  ForwardedProgram* const program = AddOwn(step, client,
                                           {.key = std::move(operation.key),
                                            .call = std::move(bytes),
                                            .r = operation.r,
                                            .w = operation.w});
  program->is_deletion = true;
  PassOn(step, program);
}

void Forwarder::TryNext(const NodeStep& step, uint64_t number) {
  std::optional<WaitingClients::Try> next = clients_->NextTry(step, number);
  if (!next) return;
  ForwardedProgram* const program = AddOwn(step, next->client, std::move(next->program));
  program->head.ticket = next->ticket;
  program->head.since = next->since;
  PassOn(step, program);
}

void Forwarder::PutBack(const NodeStep& step, uint64_t name, ProgramOperation&& operation) {
  ForwardedProgram* const program = AddOwn(step, kNobody, std::move(operation));
  program->puts_back = name;
  PassOn(step, program);
}

ForwardedProgram* Forwarder::AddOwn(const NodeStep& step, uint64_t client,
                                    ProgramOperation&& operation) {
  ProgramHead head{.from = context_->self(),
                   .slot = context_->SlotOf(operation.key),
                   .r = context_->ROf(operation.r),
                   .w = context_->WOf(operation.w),
                   .sent_us = step.now.mono_us};
  // The group's last move may be on the home alone. If the next move spread without it, the group
  // would skip entries. A second answer shows the gap, and the round then sends the whole stream.
  if (head.r == 1 && head.w > 1 && context_->ring->n() > 1 && MovesGroup(operation.call))
    head.r = 2;
  ForwardedProgram* const program = programs_->Add(step, head, std::move(operation.call));
  program->is_own = true;
  program->client = client;
  program->connection = operation.connection;
  program->key = std::move(operation.key);
  programs_->AllowTransfer(program, GrowthOf(program->call, context_->options.programs));
  return program;
}

// Sends the program to the first live node that has room. The nodes in `full` have refused it, and
// have written nothing. A node that only a peer reaches gets the program through that peer.
void Forwarder::PassOn(const NodeStep& step, ForwardedProgram* program) {
  const uint16_t slot = program->head.slot;
  const Homes& homes = context_->homes;
  const auto may_act = [&](NodeId node) {
    const NodeId way = homes.WayTo(node);
    if (Contains(program->full, way != 0 ? way : node)) return false;
    if (node != context_->self()) return way != 0 || homes.MayBeHome(node);
    return program->head.when_full || !context_->replica.disk().Full();
  };
  const auto list = context_->ring->PreferenceList(slot);
  auto able = std::find_if(list.begin(), list.end(),
                           [&](NodeId node) { return may_act(node) && homes.MayBeHome(node); });
  if (able == list.end()) able = std::find_if(list.begin(), list.end(), may_act);
  if (able == list.end() && !program->full.empty() && !program->head.when_full &&
      !NeedsRoom(program->call)) {
    program->head.when_full = true;
    program->full.clear();
    return PassOn(step, program);
  }
  if (able == list.end() && !program->full.empty()) {
    return Finish(step, program, 0,
                  Status{ErrorCode::kFull, "no room on the nodes that store this key"});
  }
  const NodeId first = homes.Of(slot);
  NodeId home = able != list.end() ? *able : first;
  if (first == context_->self() && home != first) ++context_->counters.disk_full_refusals;
  const bool stalls =
      !context_->liveness.IsPrompt(home) && (homes.WayTo(home) == home || homes.IsInDoubt(home));
  if (const NodeId next = stalls ? context_->StandInFor(home, slot, program->head.w) : 0;
      next != 0 && may_act(next))
    home = next;
  program->head.passed = home != first;  // the slot's usual home stalls, or has no room
  if (home == context_->self() && !program->cleared) {
    // While reads switch, the old home may still be at work, so ask it first. It runs the program,
    // or says that it has stopped.
    const NodeId before = homes.OldHomeOf(slot);
    if (before != 0) home = before;
  }
  if (home == context_->self() && hand_over_->holds()) return Park(step, program, false);
  if (const NodeId way = homes.WayTo(home); way != 0) {
    home = way;
  } else if (homes.IsInDoubt(home)) {
    return Park(step, program, false);
  }
  const Lane& lane = lanes_[LaneOf(*program)];
  if (!lane.waiting.empty() || (lane.in_flight > 0 && lane.home != home)) {
    // If nothing is in flight, only a deadline resumes the lane.
    return Park(step, program, lane.in_flight == 0 || lane.refused);
  }
  EnterLane(*program, home);
  home == context_->self() ? RunHere(step, program) : SendTo(step, program, home);
}

void Forwarder::EnterLane(const ForwardedProgram& program, NodeId home) {
  Lane& lane = lanes_[LaneOf(program)];
  lane.home = home;
  ++lane.in_flight;
}

// The program waits until its lane is empty. After a refusal it waits a moment longer.
void Forwarder::Park(const NodeStep& step, ForwardedProgram* program, bool refused) {
  Lane& lane = lanes_[LaneOf(*program)];
  lane.waiting.push_back(program->id);
  lane.refused = lane.refused || refused;
  ProgramTable::SetStage(program, ProgramStage::kParked);
  if (refused) program->resume_us = step.now.mono_us + context_->timeouts.HedgeUs();
  programs_->Schedule(*program);
}

// The round has deadlines of its own. Only the first try extends the final one.
void Forwarder::AwaitRound(ForwardedProgram* program) {
  ProgramTable::SetStage(program, ProgramStage::kHere);
  program->home = context_->self();
  if (!std::exchange(program->tried_here, true)) program->final_us += context_->timeouts.HedgeUs();
  programs_->Schedule(*program);
}

// Gives a program of this node to this node's Home.
void Forwarder::RunHere(const NodeStep& step, ForwardedProgram* program) {
  CODE_PROBE_IF(context_, "programs/own-retry-at-deadline",
                program->tried_here &&
                    step.now.mono_us + 2 * context_->timeouts.HedgeUs() >= program->final_us);
  AwaitRound(program);
  const bool needs_witnesses = program->head.may_wait() && context_->state->members.size() > 1;
  program->head.name = needs_witnesses ? context_->NewOperation() : 0;
  ProgramHead head = program->head;
  head.request = program->id;
  head.sent_us = step.now.mono_us;
  head.placement = 0;
  home_->RunOne(step, head, Bytes(program->call));
}

void Forwarder::SendTo(const NodeStep& step, ForwardedProgram* program, NodeId node) {
  ProgramHead& head = program->head;
  if (program->is_own) {
    head.name = context_->NewOperation();
    head.placement = context_->ring->in_motion() ? 0 : context_->placement();
  }
  AwaitHome(step, program, node);
  step.RequestWith(node,
                   ProgramRequest{.request = program->id,
                                  .epoch = context_->epoch(),
                                  .slot = head.slot,
                                  .r = head.r,
                                  .w = head.w,
                                  .passed = head.passed,
                                  .when_full = head.when_full,
                                  .stamp = context_->StampOf(step.now),
                                  .ticket = head.ticket,
                                  .since = head.since,
                                  .name = head.name,
                                  .age_us = program->is_own ? 0 : step.now.mono_us - head.sent_us,
                                  .placement = head.placement},
                   program->call);
}

// The node has had the program since the step's time. It may run from then on, so no other node
// is asked.
void Forwarder::AwaitHome(const NodeStep& step, ForwardedProgram* program, NodeId node) {
  ProgramTable::SetStage(program, ProgramStage::kSent);
  program->home = node;
  program->inquire_us = step.now.mono_us + programs_->StageUs(*program);
  // If the home stays silent, the peers' verdict on it should be there before the inquiry.
  if (program->is_own) program->doubt_us = program->inquire_us - context_->timeouts.ReplicaUs() / 2;
  if (MayFailOver(*program))
    program->doubt_us =
        std::min(program->doubt_us, step.now.mono_us + context_->PatienceUs(node) / 2);
  programs_->Schedule(*program);
}

// A program that stops its home for long would stop the next one, too.
bool Forwarder::MayFailOver(const ForwardedProgram& program) const {
  return program.is_own && !program.has_failed_over && !program.takes_long &&
         program.transfer_us == 0 &&
         context_->StandInFor(program.home, program.head.slot, program.head.w) != 0;
}

uint64_t Forwarder::Adopt(const NodeStep& step, uint64_t client, ProgramOperation&& operation,
                          const ProgramHead& sent, NodeId home, uint64_t serial) {
  ForwardedProgram* const program = AddOwn(step, client, std::move(operation));
  program->serial = serial;
  program->head.name = sent.name;
  program->head.sent_us = sent.sent_us;
  program->head.placement = sent.placement;
  home == context_->self() ? AwaitRound(program) : AwaitHome(step, program, home);
  return program->id;
}

void Forwarder::RunForPeer(const NodeStep& step, ForwardedProgram* program) {
  const ProgramHead head = program->head;
  Bytes call = std::move(program->call);
  programs_->Free(program);
  home_->RunOne(step, head, std::move(call));
}

void Forwarder::StepAside(const NodeStep& step, ForwardedProgram* program) {
  if (!program->is_own || program->is_aside) return;
  const uint32_t left = LaneOf(*program);
  program->is_aside = true;
  ++lanes_[LaneOf(*program)].in_flight;
  LeaveLane(step, left);
}

// Whether the program must not change places with another write of its client. A client that may
// wait has only one. A client's write begins only after its reads of those keys, and after its
// large calls, which other clients' programs overtake on the bus.
bool Forwarder::KeepsOrder(const ForwardedProgram& program) const {
  return program.client != kNobody && !program.head.may_wait() &&
         program.call.size() < 2 * Bytes::kLarge &&
         !OnlyReads(program.call, context_->options.programs);
}

// The program has run, or may have. Call this before it leaves its lane.
void Forwarder::NoteRun(const ForwardedProgram& program) {
  if (!program.is_own || !program.IsUnderWay()) return;
  Lane& lane = lanes_.at(LaneOf(program));
  const bool is_alone = lane.in_flight == 1 && lane.waiting.empty();
  if (!is_alone && KeepsOrder(program)) lane.Note({program.serial, program.connection});
}

void Forwarder::LeaveLane(const NodeStep& step, uint32_t number, const Ran& ran) {
  const auto found = lanes_.find(number);
  CHECK(found != lanes_.end() && found->second.in_flight > 0);
  found->second.Note(ran);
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
  const uint64_t last_run = found->second.last_run;
  absl::flat_hash_map<uint32_t, uint64_t> last_run_of;  // by connection
  for (const Ran& ran : found->second.ran)
    last_run_of[ran.connection] = std::max(last_run_of[ran.connection], ran.serial);
  lanes_.erase(found);
  // Programs that came back are older than those that never left.
  programs_->SortOldestFirst(&waiting);
  for (const uint64_t id : waiting) {
    ForwardedProgram* program = programs_->Find(id);
    if (program == nullptr) continue;
    const bool is_overtaken =
        program->serial < std::max(last_run, last_run_of[program->connection]) &&
        KeepsOrder(*program);
    CODE_PROBE_IF(context_, "programs/program-overtaken", is_overtaken);
    is_overtaken ? GiveUp(step, program) : PassOn(step, program);
  }
}

void Forwarder::OnPauseOver(const NodeStep& step, const ForwardedProgram& program) {
  const auto lane = lanes_.find(LaneOf(program));
  if (lane != lanes_.end()) lane->second.refused = false;
  ResumeLane(step, LaneOf(program));
}

void Forwarder::CloseLanes() {
  programs_->ForEach([this](const ForwardedProgram* program) {
    if (program->is_own && program->IsUnderWay() && program->head.placement != 0)
      CloseLane(*program);
  });
}

void Forwarder::ResumeAll(const NodeStep& step) {
  programs_->ForEach([&](const ForwardedProgram* program) {
    if (!program->IsUnderWay()) ResumeLane(step, LaneOf(*program));
  });
}

void Forwarder::OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                           uint64_t after) {
  ForwardedProgram* program = programs_->Find(response.request);
  if (program == nullptr || !program->IsUnderWay() || program->home != from) return;
  if (response.status == ProgramStatus::kUnderWay) {
    program->takes_long = true;
    programs_->AllowTransfer(program, response.bytes);
    context_->long_turns.KeepLink(from, step.now, TransferUs(response.bytes));
    programs_->Prolong(step, program);
  }
  const uint16_t slot = program->head.slot;
  const bool moved_on =
      response.status == ProgramStatus::kElsewhere && from == context_->homes.OldHomeOf(slot);
  const bool has_popped = program->head.may_wait() && response.outcome.changed &&
                          from != context_->self() && TakesElementsAway(program->call);
  const ProgramHead& head = program->head;
  if (!program->is_own) {
    if (has_popped && head.from == head.ticket.node)
      keeper_->Keep(head.from, head.name, program->call, response.outcome.reply, head.sent_us,
                    step.now);
    return Relay(step, program, std::move(response), after, moved_on);
  }
  if (has_popped) keeper_->NoteAnswered(from, head.name, after, step.now);
  ActOn(step, program, std::move(response), after, moved_on);
}

// Gives a peer the home's answer to its program. If the program has come back because this node is
// the home by now, it runs here, unless an earlier one is still away.
void Forwarder::Relay(const NodeStep& step, ForwardedProgram* program, ProgramResponse&& response,
                      uint64_t after, bool moved_on) {
  const uint16_t slot = program->head.slot;
  const bool is_for_self = response.status == ProgramStatus::kElsewhere &&
                           context_->homes.Of(slot) == context_->self() &&
                           context_->homes.OldHomeOf(slot) == 0 && !hand_over_->holds();
  const bool is_first = program->earlier == 0 || programs_->Find(program->earlier) == nullptr;
  if ((moved_on || is_for_self) && is_first) {
    CODE_PROBE(context_, "programs/relayed-program-runs-here");
    return RunForPeer(step, program);
  }
  const bool has_ended = response.status != ProgramStatus::kUnderWay;
  response.request = program->head.request;
  response.slot = slot;
  answers_->Respond(step, program->head.from, std::move(response), after);
  if (has_ended) programs_->Free(program);
}

// Acts on the home's answer to a program of this node. `moved_on`: the slot's old home has stopped.
void Forwarder::ActOn(const NodeStep& step, ForwardedProgram* program, ProgramResponse&& response,
                      uint64_t after, bool moved_on) {
  program->sloppy = response.sloppy;
  std::string& text = response.outcome.reply;
  switch (response.status) {
    case ProgramStatus::kDone:
      NoteRun(*program);
      if (PutsBackIfGone(step, *program, text)) return Finish(step, program, after, Unknown{});
      if (program->is_deletion && text.starts_with(':'))
        return Finish(step, program, after, DeleteAnswer{text == ":1\r\n", response.home});
      if (program->is_deletion)
        return Finish(step, program, after,
                      Status{ErrorCode::kFull, "no room on the nodes that store this key"});
      return Finish(step, program, after,
                    ProgramAnswer{std::move(response.outcome), response.home});
    case ProgramStatus::kWaits:
      return clients_->NoteWaiting(*program, response) ? Drop(step, program)
                                                       : FinishUnknown(step, program);
    case ProgramStatus::kNoQuorum:
      if (clients_->GoesOnWaiting(*program, response.which)) {
        clients_->WaitAgain(*program);
        return Drop(step, program);
      }
      if (response.which == 'W') {
        NoteRun(*program);
        NoteLost(step, *program);
      }
      ++context_->counters.no_quorum;
      return Finish(step, program, after,
                    NoQuorum{response.which, response.needed, response.answered});
    case ProgramStatus::kFailed:
      return Finish(step, program, after, Status{ErrorCode::kIo, std::move(text)});
    case ProgramStatus::kTooMany:
      return Finish(step, program, after, Status{ErrorCode::kTooMany, std::move(text)});
    case ProgramStatus::kBusy:
      return Finish(step, program, after, Status{ErrorCode::kBusy, std::move(text)});
    case ProgramStatus::kScattered: return Finish(step, program, after, Scattered{});
    case ProgramStatus::kUnderWay: return;
    case ProgramStatus::kFull: program->full.push_back(program->home); break;
    case ProgramStatus::kElsewhere:
      program->cleared = moved_on;
      program->full.clear();
      break;
    case ProgramStatus::kApart:
    case ProgramStatus::kLate: program->full.clear(); break;  // it never ran
  }
  programs_->Renumber(program);  // the node that refused it ignores the old id
  Park(step, program, !moved_on && response.status != ProgramStatus::kFull);
  LeaveLane(step, LaneOf(*program));
}

void Forwarder::OnFinal(const NodeStep& step, ForwardedProgram* program) {
  if (program->IsUnderWay()) {
    NoteLost(step, *program);
    return FinishUnknown(step, program);
  }
  CODE_PROBE(context_, "programs/program-refused-until-deadline");
  // All nodes have refused the program.
  if (clients_->GoesOnWaiting(*program, 'R')) {
    clients_->WaitAgain(*program);
    return Drop(step, program);
  }
  GiveUp(step, program);
}

// The program has come back, and does not go again.
void Forwarder::GiveUp(const NodeStep& step, ForwardedProgram* program) {
  if (program->is_repeated) return FinishUnknown(step, program);
  ++context_->counters.no_quorum;
  Finish(step, program, 0, NoQuorum{'R', program->head.r, 0});
}

void Forwarder::FinishUnknown(const NodeStep& step, ForwardedProgram* program) {
  NoteRun(*program);
  Finish(step, program, 0, Unknown{});
}

void Forwarder::NoteLost(const NodeStep& step, const ForwardedProgram& program) {
  if (program.head.may_wait() && program.is_own && program.head.name != 0)
    lost_pops_->Add(program.head.name, program.key, program.call, step.now);
}

// A client may go away while its pop is under way.
bool Forwarder::PutsBackIfGone(const NodeStep& step, const ForwardedProgram& program,
                               std::string_view reply) {
  if (!program.head.may_wait() || clients_->EndOf(program) != WaitEnd::kGone ||
      !TakesElementsAway(program.call))
    return false;
  CODE_PROBE(context_, "programs/pop-of-gone-client-put-back");
  const uint64_t name = context_->NewOperation();
  lost_pops_->Add(name, program.key, program.call, step.now);
  lost_pops_->Found(name, reply, step.now);
  return true;
}

}  // namespace cartwheel
