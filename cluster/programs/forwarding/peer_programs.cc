#include "cluster/programs/forwarding/peer_programs.h"

#include <algorithm>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/quorum/operations/candidates.h"
#include "commands/reading_calls.h"

namespace cartwheel {
namespace {

constexpr size_t kRecentPrograms = 4096;
constexpr int kMostPassed = 3;  // how many nodes may pass a program on
// At this bound the node refuses peers' programs. server/ bounds the operations of clients.
constexpr size_t kMaxInFlight = 32768;

// How long a node waits for a program that it has passed on.
int64_t ProgramLifeUs(const NodeContext& context, size_t bytes) {
  return 2 * (context.timeouts.ReplicaUs() + TransferUs(bytes));
}

}  // namespace

void PeerPrograms::OnRequest(const NodeStep& step, NodeId from, const ProgramRequest& request) {
  // The link may deliver a request twice: the first answer counts.
  if (RememberProgram(from, request.request)) Take(step, from, request);
}

void PeerPrograms::OnRequest(const NodeStep& step, NodeId from, const BatchRequest& request) {
  if (!RememberProgram(from, request.request)) return;
  ProgramRequest one{.request = request.request,
                     .epoch = request.epoch,
                     .r = request.r,
                     .w = request.w,
                     .stamp = request.stamp,
                     .name = request.request,
                     .placement = request.placement};
  ScriptEngine* const scripts = context_->options.programs.scripts;
  const std::string_view commands = TakeScriptTexts(request.commands, scripts);
  CommandRun run;
  for (Reader in(commands); !in.done(); ++one.request, ++one.name) {
    if (run.commands.size() == BatchRequest::kMostCommands || !ReadCommand(&in, &run)) {
      ++context_->counters.messages_bad;
      return;
    }
    const CommandRun::Command& command = run.commands.back();
    one.slot = context_->SlotOf({command.db, run.KeyOf(command)});
    if (run.commands.size() == 1 && !AwaitsProgramsOf(from) && IsPlainHome(step, from, one)) {
      const int64_t sent_us =
          step.now.mono_us - context_->transit.Waited(from, request.stamp, step.now.mono_us);
      if (batch_home_->Run(step, HeadOf(from, one, sent_us), commands)) return;
    }
    const Bytes call = CallOf(run, command, scripts);
    one.call = call;
    Take(step, from, one);
  }
}

// Whether Take would simply run the program here, and every other one with the same nodes.
bool PeerPrograms::IsPlainHome(const NodeStep& step, NodeId from,
                               const ProgramRequest& first) const {
  const NodeId self = context_->self();
  const bool is_current = context_->ring->in_motion()
                              ? first.placement == 0 && first.epoch == context_->epoch()
                              : first.placement == context_->placement();
  return is_current && !hand_over_->holds() && context_->homes.Of(first.slot) == self &&
         context_->Replicates(first.slot, self) && !context_->replica.disk().Full() &&
         programs_->all_in_flight() < kMaxInFlight &&
         context_->transit.Waited(from, first.stamp, step.now.mono_us) <=
             ProgramLifeUs(*context_, 0);
}

// Whether a program of the peer is passed on or held, although this node is its home by now.
// Forgets those that have ended.
bool PeerPrograms::AwaitsProgramsOf(NodeId peer) {
  if (last_kept_.empty()) return false;
  auto at = last_kept_.lower_bound({peer, 0, 0, false});
  while (at != last_kept_.end() && std::get<0>(at->first) == peer) {
    const ForwardedProgram* const program = programs_->Find(at->second);
    if (program != nullptr && context_->homes.Of(program->head.slot) == context_->self())
      return true;
    at = program == nullptr ? last_kept_.erase(at) : std::next(at);
  }
  return false;
}

// Whether a program that goes to `home` now could run before an earlier one of its peer. If the
// earlier one is at a dead node, the witnesses may still find that it has to run again.
bool PeerPrograms::MustFollow(const ProgramHead& head, uint64_t earlier, bool follows_rounds,
                              NodeId home) {
  if (ForwardedProgram* const program = earlier == 0 ? nullptr : programs_->Find(earlier)) {
    program->is_followed = true;
    if (!program->IsUnderWay()) return true;
    CODE_PROBE_IF(context_, "programs/program-follows-one-at-dead-home",
                  program->home != home && !context_->liveness.IsAlive(program->home));
    if (program->home != home) return true;
  }
  if (!follows_rounds || home == context_->self() || !lines_->Follow(head.from, head.slot))
    return false;
  CODE_PROBE(context_, "programs/program-follows-round");
  return true;
}

void PeerPrograms::Refuse(const NodeStep& step, const ProgramHead& head, ProgramStatus status) {
  answers_->Respond(step, head.from,
                    {.request = head.request,
                     .status = status,
                     .needed = head.r,
                     .outcome = {},
                     .slot = head.slot});
}

void PeerPrograms::Take(const NodeStep& step, NodeId from, const ProgramRequest& request) {
  const uint16_t slot = request.slot;
  const int64_t now_us = step.now.mono_us;
  const int64_t waited_us = context_->transit.Waited(from, request.stamp, now_us);
  ProgramHead head = HeadOf(from, request, now_us - waited_us);
  const bool hands_over = hand_over_->IsHandingOver(slot);
  if (!hands_over && BelongsElsewhere(request))
    return Refuse(step, head, ProgramStatus::kElsewhere);
  if (const auto refusal = RefusalOf(request, waited_us)) return Refuse(step, head, *refusal);
  if (answers_->sent_back().Includes(head, now_us)) return Refuse(step, head, ProgramStatus::kLate);
  // If this node sees another home, it passes the program on, once. If this node is off duty, it
  // does so again: the other node may not have known that yet.
  const NodeId before = context_->homes.OldHomeOf(slot);
  const NodeId home = before != 0 ? before : context_->homes.Of(slot);
  const int most_passed = context_->homes.IsOffDuty(context_->self()) ? kMostPassed : 1;
  const bool reaches = context_->liveness.IsAlive(home);
  const bool is_home = hands_over || home == context_->self() ||
                       (before == 0 && request.passed >= most_passed &&
                        (reaches || context_->StandInFor(home, slot, head.w) == context_->self()));
  const bool may_go = is_home ? hands_over || !hand_over_->holds() : reaches;
  if (is_home && may_go && last_kept_.empty())
    return batch_home_->RunOne(step, head, step.source.Keep(request.call));
  const bool only_reads = OnlyReads(request.call, context_->options.programs);
  const Line line{from, slot, request.passed, only_reads};
  // The gate of a woken client may hold up the programs before it.
  const bool has_line = before == 0 && request.passed < kMostPassed && request.since == 0;
  const auto last = has_line ? last_kept_.find(line) : last_kept_.end();
  const uint64_t earlier = last == last_kept_.end() ? 0 : last->second;
  const bool follows_rounds = has_line && !only_reads;
  const bool goes =
      may_go && !MustFollow(head, earlier, follows_rounds, is_home ? context_->self() : home);
  if (is_home && goes) {
    if (last != last_kept_.end()) last_kept_.erase(last);
    return batch_home_->RunOne(step, head, step.source.Keep(request.call));
  }
  head.passed = static_cast<uint8_t>(std::min(head.passed + 1, kMostPassed));
  ForwardedProgram* const program = programs_->Add(step, head, step.source.Keep(request.call));
  program->earlier = earlier;
  programs_->AllowTransfer(program, program->call.size());
  if (request.since == 0) last_kept_[line] = program->id;
  if (goes) {
    forwarder_->SendTo(step, program, home);
    return ProbeHome(step, program);
  }
  ProgramTable::SetStage(program, ProgramStage::kHeld);
  held_.push_back({program->id, now_us, follows_rounds});
  if (!reaches) hearsay_->AskAbout(step, home);
}

// `sent_us`: when the peer sent the request.
ProgramHead PeerPrograms::HeadOf(NodeId from, const ProgramRequest& request,
                                 int64_t sent_us) const {
  constexpr int64_t kOldestUs = INT64_MAX / 4;  // both times are the peer's word
  return {.from = from,
          .request = request.request,
          .slot = request.slot,
          .r = std::clamp<uint8_t>(request.r, 1, context_->ring->n()),
          .w = std::clamp<uint8_t>(request.w, 1, kMaxReplicas),
          .passed = request.passed,
          .when_full = request.when_full,
          .ticket = request.ticket,
          .since = request.since,
          .name = request.name,
          .sent_us = std::max(sent_us, -kOldestUs) - std::min(request.age_us, kOldestUs),
          .placement = request.placement};
}

// Returns false if the peer's request came before. So a program that arrives twice runs once.
bool PeerPrograms::RememberProgram(NodeId from, uint64_t request) {
  if (!recent_programs_.insert({from, request}).second) return false;
  recent_programs_order_.push_back({from, request});
  if (recent_programs_order_.size() > kRecentPrograms) {
    recent_programs_.erase(recent_programs_order_.front());
    recent_programs_order_.pop_front();
  }
  return true;
}

// While reads switch, only the new home takes the programs of a slot that moves. A coordinator
// that knows this ring may send a program through any node, if it has no link to the home.
bool PeerPrograms::BelongsElsewhere(const ProgramRequest& request) const {
  const Ring& ring = *context_->ring;
  const uint16_t slot = request.slot;
  const bool may_relay = request.passed == 0 && request.epoch == context_->epoch();
  const bool moves = ring.phase() == MotionPhase::kSwitch && !ring.OtherReplicas(slot).empty();
  return (!may_relay && !Contains(ring.PreferenceList(slot), context_->self())) ||
         (moves && context_->homes.Of(slot) != context_->self());
}

// Returns why this node cannot take the program now, and counts that.
std::optional<ProgramStatus> PeerPrograms::RefusalOf(const ProgramRequest& request,
                                                     int64_t waited_us) {
  // The asking node has told its client "unknown". The program must not run long after that.
  if (waited_us > ProgramLifeUs(*context_, GrowthOf(request.call, context_->options.programs))) {
    ++context_->counters.programs_too_late;
    context_->counters.updates_too_late += CountUpdates(request.call);
    return ProgramStatus::kLate;
  }
  if (context_->replica.disk().Full() && !request.when_full) {
    ++context_->counters.disk_full_refusals;
    return ProgramStatus::kFull;
  }
  if (programs_->all_in_flight() >= kMaxInFlight) {
    ++context_->counters.programs_refused;
    context_->counters.updates_refused += CountUpdates(request.call);
    // The client learns that the program read nothing, and so wrote nothing.
    return ProgramStatus::kNoQuorum;
  }
  return std::nullopt;
}

// This node has passed a program on to a home that the coordinator avoids. The coordinator may have
// used half of its time there. If the home is silent towards this node too, it gets only the time
// for a ping.
void PeerPrograms::ProbeHome(const NodeStep& step, ForwardedProgram* program) {
  // In these cases the coordinator has other reasons to come here.
  if (context_->ring->in_motion() || context_->homes.IsOffDuty(context_->self())) return;
  const NodeId home = program->home;
  const int64_t until_us =
      step.now.mono_us + std::max(context_->PatienceUs(home), context_->timeouts.ReplicaUs() / 2);
  if (!HasSilentHome(*program, until_us)) return;
  Doubt(context_, step, home);
  program->doubt_us = until_us;
  programs_->Schedule(*program);
}

bool PeerPrograms::HasSilentHome(const ForwardedProgram& program, int64_t at_us) const {
  if (program.inquire_us == kNoDeadline) return false;  // the witnesses are asked already
  return at_us - context_->liveness.HeardUs(program.home) >= programs_->StageUs(program);
}

void PeerPrograms::PassOnHeld(const NodeStep& step) {
  for (const Held& held : std::exchange(held_, {})) {
    ForwardedProgram* const program = programs_->Find(held.id);
    if (program == nullptr) continue;
    if (answers_->sent_back().Includes(program->head, held.arrived_us)) {
      CODE_PROBE(context_, "programs/held-follower-sent-back");
      Refuse(step, program->head, ProgramStatus::kLate);
      programs_->Free(program);
      continue;
    }
    const NodeId home = context_->homes.Of(program->head.slot);
    const bool may_go =
        home == context_->self() ? !hand_over_->holds() : context_->liveness.IsAlive(home);
    if (!may_go || MustFollow(program->head, program->earlier, held.follows_rounds, home)) {
      held_.push_back(held);
      continue;
    }
    home == context_->self() ? forwarder_->RunForPeer(step, program)
                             : forwarder_->SendTo(step, program, home);
  }
}

bool PeerPrograms::ServesPeers() const {
  return programs_->HasAny([](const ForwardedProgram& program) { return !program.is_own; });
}

}  // namespace cartwheel
