#include "cluster/requests/programs/inquiries.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>

#include "commands/reading_calls.h"

namespace cartwheel {

void Inquiries::Inquire(const NodeStep& step, NodeId home, bool is_lost) {
  std::vector<Operation*> sent;
  operations_->ForEach([&](Operation* op) {
    if (op->stage != Stage::kForwarded || op->parked || op->asked.empty()) return;
    if (op->asked.back().node == home && !op->asked.back().lost) sent.push_back(op);
  });
  if (sent.empty()) return;
  std::ranges::sort(sent, {}, &Operation::serial);
  std::vector<Inquiry::Program> programs;
  for (Operation* const op : sent) {
    op->asked.back().lost = is_lost;
    op->timeout_us = kNoDeadline;
    operations_->Schedule(*op);
    if (op->peer == 0) forwarder_->CloseLane(*op);
    programs.push_back({.operation = op->id,
                        .name = op->name,
                        .sent_us = op->started_us,
                        .placement = op->placement,
                        .slot = op->slot(),
                        .r = op->r,
                        .w = op->w,
                        .may_wait = op->ticket.number != 0,
                        .only_reads = OnlyReads(op->call, context_->options.programs)});
  }
  inquiries_.emplace_back(context_, home, std::move(programs)).Tick(step);
}

void Inquiries::OnResponse(const NodeStep& step, NodeId from, const InquiryResponse& response) {
  for (Inquiry& inquiry : inquiries_) inquiry.Hear(from, response, step.now);
  lost_pops_->Hear(from, response, step.now);
  Tick(step);
}

void Inquiries::Tick(const NodeStep& step) {
  for (Inquiry& inquiry : std::exchange(inquiries_, {})) {
    inquiry.Tick(step);
    if (inquiry.IsOver()) {
      Conclude(step, inquiry);
    } else {
      inquiries_.push_back(std::move(inquiry));
    }
  }
  for (auto& [name, program] : lost_pops_->Tick(step)) {
    forwarder_->PutBack(step, name, std::move(program));
  }
}

int64_t Inquiries::NextDeadline() const {
  int64_t next_us = lost_pops_->NextDeadline();
  for (const Inquiry& inquiry : inquiries_) next_us = std::min(next_us, inquiry.NextDeadline());
  return next_us;
}

// Whether nobody waits for the home's own answer any longer.
bool Inquiries::GivesUp(const Inquiry& inquiry, const Operation& op) const {
  return op.asked.back().lost ||
         (context_->options.at_least_once && !context_->homes.MayBeHome(inquiry.home()));
}

// Whether the program goes to the next home, although it may have run. A waiting client's does: the
// other nodes still have the element, and it is safest if a client takes it before the home
// returns. If this node has only passed the program on, its coordinator decides.
bool Inquiries::Repeats(const Inquiry& inquiry, const Inquiry::Program& program) const {
  if (!program.may_wait && !context_->options.at_least_once) return false;
  const Operation* const op = operations_->Find(program.operation);
  return op != nullptr && op->peer == 0 && inquiry.was_answered() && GivesUp(inquiry, *op);
}

void Inquiries::Conclude(const NodeStep& step, const Inquiry& inquiry) {
  using Verdict = Inquiry::Verdict;
  // A write must not run after a later one of its client. A client that may wait has only one.
  // Reads keep no such order: a client's write begins only after its reads of those keys.
  absl::flat_hash_map<uint16_t, const Inquiry::Program*> last_run;
  absl::flat_hash_set<uint16_t> held_slots;  // by a program that still waits for the home
  for (const Inquiry::Program& program : inquiry.programs()) {
    if (program.only_reads) continue;
    const bool is_open = inquiry.VerdictOn(program) == Verdict::kOpen;
    const bool goes_again =
        is_open ? Repeats(inquiry, program) : inquiry.VerdictOn(program) == Verdict::kNeverRuns;
    if (!program.may_wait && !goes_again) last_run[program.slot] = &program;
    const Operation* const op = operations_->Find(program.operation);
    if (is_open && op != nullptr && op->peer == 0 && !GivesUp(inquiry, *op))
      held_slots.insert(program.slot);
  }
  for (const Inquiry::Program& program : inquiry.programs()) {
    Operation* const op = operations_->Find(program.operation);
    if (op == nullptr) continue;
    if (inquiry.VerdictOn(program) == Verdict::kOpen && !GivesUp(inquiry, *op)) continue;
    if (program.only_reads && held_slots.contains(program.slot)) forwarder_->StepAside(step, op);
    const Inquiry::Program* const last = last_run[program.slot];
    const bool keeps_order = !program.may_wait && !program.only_reads;
    Settle(step, inquiry, program, op, keeps_order && last != nullptr && last > &program);
  }
}

// Gives the program the answer that its home would have given. kLate sends it again.
void Inquiries::Settle(const NodeStep& step, const Inquiry& inquiry,
                       const Inquiry::Program& program, Operation* op, bool overtaken) {
  using Verdict = Inquiry::Verdict;
  ProgramResponse response{
      .request = op->id, .status = ProgramStatus::kLate, .needed = op->r, .outcome = {}};
  const Verdict verdict = inquiry.VerdictOn(program);
  if (verdict == Verdict::kStored) {
    ++context_->counters.programs_recovered;
    response.status = ProgramStatus::kDone;
    response.sloppy = true;  // a receipt does not name the nodes of the quorums
    response.outcome = program.outcome;
  } else if (verdict == Verdict::kNeverRuns || program.only_reads) {
    if (overtaken) response.status = ProgramStatus::kNoQuorum;
    // A waiting client has time. Its next try gets a full deadline, so that it does not end as
    // unknown.
    if (clients_->GoesOnWaiting(*op, 'R') && clients_->EndOf(*op) == WaitEnd::kNot) {
      op->final_us = step.now.mono_us + 2 * operations_->StageUs(*op);
    }
    context_->counters.programs_recovered += overtaken ? 0 : 1;
  } else {
    forwarder_->NoteLost(step, *op);
    if (overtaken || !Repeats(inquiry, program)) return forwarder_->FinishUnknown(step, op);
    if (context_->options.at_least_once) {
      op->final_us = std::max(op->final_us, step.now.mono_us + 2 * operations_->StageUs(*op));
    }
    ++(program.may_wait ? context_->counters.pops_repeated : context_->counters.programs_repeated);
  }
  forwarder_->OnResponse(step, inquiry.home(), std::move(response),
                         context_->replica.disk().sequences().applied);
}

}  // namespace cartwheel
