// Coordinator, programs whose home is silent: answers them from receipts, sends them again if they
// never ran, or says that their outcome is unknown (docs/decisions/0021-witnesses.md).
#include <algorithm>
#include <utility>

#include "cluster/requests/coordinator.h"
#include "commands/collections/put_back.h"

namespace cartwheel {

// This node has passed a program on to a home that the coordinator avoids. The coordinator may have
// used half of its time there. So a home that is silent here, too, gets only the time for a ping.
void Coordinator::ProbeHome(const Turn& turn, Operation* op) {
  // In these cases the coordinator has other reasons to come here.
  if (context_->ring->in_motion() || context_->homes.IsOffDuty(context_->self())) return;
  const NodeId home = op->asked.back().node;
  const int64_t until_us =
      turn.now.mono_us + std::max(context_->PatienceUs(home), context_->ReplicaTimeoutUs() / 2);
  if (!HasSilentHome(*op, until_us)) return;
  Doubt(turn, home);
  op->hedge_us = until_us;
  Schedule(*op);
}

// Whether the home of a peer's program has been silent for a whole timeout at `at_us`.
bool Coordinator::HasSilentHome(const Operation& op, int64_t at_us) const {
  if (op.timeout_us == kNever) return false;  // the witnesses are asked already
  return at_us - context_->liveness.HeardUs(op.asked.back().node) >= StepUs(op);
}

// `is_lost`: the link is gone, so the home's own answers will not come.
void Coordinator::Inquire(const Turn& turn, NodeId home, bool is_lost) {
  std::vector<Operation*> sent;
  for (const auto& op : operations_) {
    if (op->stage != Stage::kForwarded || op->parked || op->asked.empty()) continue;
    if (op->asked.back().node == home && !op->asked.back().lost) sent.push_back(op.get());
  }
  if (sent.empty()) return;
  std::ranges::sort(sent, {}, &Operation::serial);
  std::vector<Inquiry::Program> programs;
  for (Operation* const op : sent) {
    op->asked.back().lost = is_lost;
    op->timeout_us = kNever;
    Schedule(*op);
    // Later programs of the slot must not overtake these.
    if (op->peer == 0) lanes_.at(op->position.slot).home = 0;
    programs.push_back({.operation = op->id,
                        .name = op->name,
                        .sent_us = op->started_us,
                        .placement = op->placement,
                        .slot = op->position.slot,
                        .r = op->r,
                        .w = op->w,
                        .may_wait = op->ticket.number != 0});
  }
  inquiries_.emplace_back(context_, home, std::move(programs)).Tick(turn);
}

void Coordinator::OnInquiryResponse(const Turn& turn, NodeId from,
                                    const InquiryResponse& response) {
  for (Inquiry& inquiry : inquiries_) inquiry.Hear(from, response, turn.now);
  lost_pops_.Hear(from, response, turn.now);
  TickInquiries(turn);
}

void Coordinator::TickInquiries(const Turn& turn) {
  for (Inquiry& inquiry : std::exchange(inquiries_, {})) {
    inquiry.Tick(turn);
    if (inquiry.IsOver()) {
      Conclude(turn, inquiry);
    } else {
      inquiries_.push_back(std::move(inquiry));
    }
  }
  for (auto& [name, program] : lost_pops_.Tick(turn)) {
    Operation* const op = AllocateProgram(turn, kNobody, std::move(program));
    op->puts_back = name;
    PassOn(turn, op);
  }
}

// The program may have run, and its client will not get that answer.
void Coordinator::NoteLost(const Turn& turn, const Operation& op) {
  if (op.ticket.number != 0 && op.peer == 0 && op.name != 0)
    lost_pops_.Add(op.name, op.key, op.call, turn.now);
}

// A client may go away while its pop is under way.
bool Coordinator::PutsBackIfGone(const Turn& turn, const Operation& op, std::string_view reply) {
  if (op.ticket.number == 0) return false;
  const Sleeper* const sleeper = sleepers_.Find(op.ticket.number >> Sleepers::kPlaceBits);
  if (sleeper == nullptr || sleeper->end != WaitEnd::kGone || !TakesElementsAway(op.call))
    return false;
  const uint64_t name = context_->NewOperation();
  lost_pops_.Add(name, op.key, op.call, turn.now);
  lost_pops_.Found(name, reply, turn.now);
  return true;
}

// Gives each program the answer that its home would have given.
void Coordinator::Conclude(const Turn& turn, const Inquiry& inquiry) {
  using Verdict = Inquiry::Verdict;
  // A program must not run after a later one of its client. A client that may wait has only one.
  absl::flat_hash_map<uint16_t, const Inquiry::Program*> last_run;
  for (const Inquiry::Program& program : inquiry.programs()) {
    if (!program.may_wait && inquiry.VerdictOn(program) != Verdict::kNeverRuns)
      last_run[program.slot] = &program;
  }
  for (const Inquiry::Program& program : inquiry.programs()) {
    Operation* const op = Find(program.operation);
    if (op == nullptr) continue;
    ProgramResponse response{
        .request = op->id, .status = ProgramStatus::kLate, .needed = op->r, .outcome = {}};
    switch (inquiry.VerdictOn(program)) {
      case Verdict::kStored:
        ++context_->counters.programs_recovered;
        response.status = ProgramStatus::kDone;
        response.sloppy = true;  // a receipt does not say who made up the quorums
        response.outcome = program.outcome;
        break;
      case Verdict::kNeverRuns: {
        const Inquiry::Program* const last = last_run[program.slot];
        const bool overtaken = !program.may_wait && last != nullptr && last > &program;
        if (overtaken) response.status = ProgramStatus::kNoQuorum;
        // A sleeping client has time. Its next try must not end as unknown for lack of it.
        if (GoesOnWaiting(*op, 'R') && sleepers_.FindClient(op->client)->end == WaitEnd::kNot) {
          op->final_us = turn.now.mono_us + 2 * StepUs(*op);
        }
        context_->counters.programs_recovered += overtaken ? 0 : 1;
        break;
      }
      case Verdict::kOpen:
        if (!op->asked.back().lost) continue;  // the home may still answer
        NoteLost(turn, *op);
        // If this node has only passed the program on, its coordinator decides.
        if (!program.may_wait || !inquiry.was_answered() || op->peer != 0) {
          FinishProgram(turn, op, 0, Unknown{});
          continue;
        }
        // The other nodes still have the element. It is safest if a client takes it before the home
        // returns.
        ++context_->counters.pops_repeated;
        break;
    }
    OnProgramResponse(turn, inquiry.home(), std::move(response),
                      context_->replica.engine()->sequences().applied);
  }
}

}  // namespace cartwheel
