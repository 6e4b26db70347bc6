#include "cluster/programs/forwarding/inquiries.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>

#include "base/sort.h"
#include "cluster/programs/in_place/script_output.h"
#include "commands/reading_calls.h"

namespace cartwheel {

void Inquiries::Inquire(const NodeStep& step, NodeId home, Cause cause) {
  batches_->UnfoldAll(step);
  const bool is_early = cause == Cause::kStalls;
  std::vector<ForwardedProgram*> sent;
  programs_->ForEach([&](ForwardedProgram* program) {
    const bool may_leave = !is_early || (program->is_own && !program->takes_long);
    if (program->home == home && !program->is_lost && may_leave) sent.push_back(program);
  });
  if (sent.empty()) return;
  Sort(&sent, {}, &ForwardedProgram::serial);
  std::vector<Inquiry::Program> programs;
  for (ForwardedProgram* const program : sent) {
    program->is_lost = cause == Cause::kLinkLost;
    program->has_failed_over = program->has_failed_over || is_early;
    if (!is_early) program->inquire_us = kNoDeadline;
    programs_->Schedule(*program);
    if (program->is_own) forwarder_->CloseLane(*program);
    programs.push_back(
        {program->head, program->id, OnlyReads(program->call, context_->options.programs)});
  }
  inquiries_.emplace_back(context_, home, std::move(programs), is_early).Tick(step);
}

void Inquiries::Suspect(const NodeStep& step, NodeId home) {
  context_->liveness.Suspect(home);
  clients_->RenewSoon();
  Inquire(step, home, Cause::kTimeout);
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
bool Inquiries::GivesUp(const Inquiry& inquiry, const ForwardedProgram& program) const {
  return program.is_lost ||
         (context_->options.at_least_once && !context_->homes.MayBeHome(inquiry.home()));
}

// Whether the program goes to the next home, although it may have run. A waiting client's does: the
// other nodes still have the element, and it is safest if a client takes it before the home
// returns. If this node has only passed the program on, its coordinator decides.
bool Inquiries::Repeats(const Inquiry& inquiry, const Inquiry::Program& asked) const {
  if (!asked.may_wait() && !context_->options.at_least_once) return false;
  const ForwardedProgram* const program = programs_->Find(asked.id);
  return program != nullptr && program->is_own && inquiry.was_answered() &&
         GivesUp(inquiry, *program);
}

void Inquiries::Conclude(const NodeStep& step, const Inquiry& inquiry) {
  using Verdict = Inquiry::Verdict;
  // A write with an unknown outcome is not repeated if a later one of its slot may have run. A
  // client that may wait has only one, and reads keep no such order.
  absl::flat_hash_map<uint16_t, const Inquiry::Program*> last_run;
  absl::flat_hash_set<uint16_t> held_slots;  // by a program that still waits for the home
  for (const Inquiry::Program& asked : inquiry.programs()) {
    if (asked.only_reads) continue;
    const bool is_open = inquiry.VerdictOn(asked) == Verdict::kOpen;
    const bool goes_again =
        is_open ? Repeats(inquiry, asked) : inquiry.VerdictOn(asked) == Verdict::kNeverRuns;
    if (!asked.may_wait() && !goes_again) last_run[asked.slot] = &asked;
    const ForwardedProgram* const program = programs_->Find(asked.id);
    if (is_open && program != nullptr && program->is_own && !GivesUp(inquiry, *program))
      held_slots.insert(asked.slot);
  }
  for (const Inquiry::Program& asked : inquiry.programs()) {
    ForwardedProgram* const program = programs_->Find(asked.id);
    if (program == nullptr) continue;
    const Verdict verdict = inquiry.VerdictOn(asked);
    if (verdict == Verdict::kOpen && !GivesUp(inquiry, *program)) continue;
    const Inquiry::Program* const last = last_run[asked.slot];
    const bool is_overtaken =
        !asked.may_wait() && !asked.only_reads && last != nullptr && last > &asked;
    // Its home may still answer: it may have run without writes and a receipt, or run now.
    const bool stays = is_overtaken || program->takes_long;
    if (stays && verdict == Verdict::kNeverRuns && inquiry.is_early()) continue;
    if (asked.only_reads && held_slots.contains(asked.slot)) forwarder_->StepAside(step, program);
    CODE_PROBE_IF(context_, "programs/vote-program-leaves-stalled-home",
                  inquiry.is_early() && verdict == Verdict::kNeverRuns);
    Settle(step, inquiry, asked, program, is_overtaken);
  }
}

// Gives the program the answer that its home would have given. kLate sends it again.
void Inquiries::Settle(const NodeStep& step, const Inquiry& inquiry, const Inquiry::Program& asked,
                       ForwardedProgram* program, bool overtaken) {
  using Verdict = Inquiry::Verdict;
  ProgramResponse response{.request = program->id,
                           .status = ProgramStatus::kLate,
                           .needed = program->head.r,
                           .outcome = {}};
  const Verdict verdict = inquiry.VerdictOn(asked);
  if (verdict == Verdict::kStored) {
    CODE_PROBE(context_, "programs/witness-knows-outcome");
    ++context_->counters.programs_recovered;
    response.status = ProgramStatus::kDone;
    response.sloppy = true;  // a receipt does not name the nodes of the quorums
    response.outcome = asked.outcome;
    if (!asked.outcome.ends.empty()) RepeatMessages(context_, step, program->call);
  } else if (verdict == Verdict::kNeverRuns || asked.only_reads) {
    // A waiting client has time. Its next try gets a full deadline, so that it does not end as
    // unknown.
    if (clients_->GoesOnWaiting(*program, 'R') && clients_->EndOf(*program) == WaitEnd::kNot) {
      program->final_us = programs_->FinalUs(step, *program);
    }
    ++context_->counters.programs_recovered;
  } else {
    forwarder_->NoteLost(step, *program);
    if (overtaken || !Repeats(inquiry, asked)) return forwarder_->FinishUnknown(step, program);
    program->is_repeated = !asked.may_wait();
    if (context_->options.at_least_once) {
      program->final_us = std::max(program->final_us, programs_->FinalUs(step, *program));
    }
    CODE_PROBE_IF(context_, "programs/unknown-pop-repeated", asked.may_wait());
    ++(asked.may_wait() ? context_->counters.pops_repeated : context_->counters.programs_repeated);
  }
  forwarder_->OnResponse(step, inquiry.home(), std::move(response),
                         context_->replica.disk().sequences().applied);
}

}  // namespace cartwheel
