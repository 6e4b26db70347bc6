#include "cluster/programs/shared/inquiry.h"

#include <algorithm>
#include <utility>

#include "cluster/programs/shared/electorate.h"

namespace cartwheel {

void AnswerInquiry(NodeContext* context, const NodeStep& step, NodeId from,
                   const InquiryRequest& request) {
  Testify(context, request.names, step.now, [&](const InquiryResponse& response) {
    step.Respond(from, response, context->replica.disk().sequences().applied);
  });
}

void HandOnRounds(NodeContext* context, const NodeStep& step, NodeId inquirer,
                  std::string_view names) {
  for (const Witness::Batch& batch : context->witness.BatchesOf(names)) {
    // There one yes does not show that the round has won.
    if (Electorate(*context, batch.slot).IsWide()) continue;
    for (const NodeId node : context->ring->Replicas(batch.slot)) {
      if (node == context->self() || node == batch.home) continue;
      step.Request(node, HandedRound{context->epoch(), context->StampOf(step.now), batch.slot,
                                     inquirer, batch.receipts, batch.writes});
    }
  }
}

Inquiry::Inquiry(NodeContext* context, NodeId home, std::vector<Program> programs, bool is_early)
    : context_(context), home_(home), programs_(std::move(programs)), is_early_(is_early) {
  for (size_t i = 0; i < programs_.size(); ++i) by_name_[programs_[i].name] = i;
}

// A read does not use its receipt: an earlier read of its client may run again, and see more.
Inquiry::Verdict Inquiry::VerdictOn(const Program& program) const {
  const Verdict verdict = Testimony(program);
  if (!program.only_reads || verdict == Verdict::kNeverRuns) return verdict;
  const bool may_answer = verdict == Verdict::kOpen && context_->liveness.IsAlive(home_);
  return may_answer ? Verdict::kOpen : Verdict::kHarmless;
}

Inquiry::Verdict Inquiry::Testimony(const Program& program) const {
  if (program.is_voided) return Verdict::kNeverRuns;
  // One stored copy of a pop will remove the element from all replicas. So its client must get it.
  // A second run of any other program would see the first, and so give a wrong answer.
  const bool would_repeat = program.may_wait() || context_->options.at_least_once;
  // But a round with one receipt may still be voided, so the other witness gets its time first.
  const bool may_be_voided =
      (is_early_ || asked_ <= kMostAsked) && context_->WantsMajority(program.slot, program.w);
  const size_t trusted = may_be_voided ? 2 : 1;
  if (would_repeat && program.holders.size() >= trusted) return Verdict::kStored;
  const Ring& ring = *context_->ring;
  if (ring.in_motion() || program.placement != context_->placement()) return Verdict::kOpen;
  const size_t replicas = ring.Replicas(program.slot).size();
  const bool has_w = program.holders.size() >= std::min<size_t>(program.w, replicas);
  // Any replica may read under a lease, so each must have the write.
  const auto has_it = [&](NodeId node) { return node == home_ || Contains(program.holders, node); };
  if (has_w && (context_->state->ReadLeaseUs() == 0 || program.w + ring.r() <= ring.n() ||
                std::ranges::all_of(ring.Replicas(program.slot), has_it)))
    return Verdict::kStored;
  if (!program.holders.empty()) return Verdict::kOpen;
  const size_t others = ring.PreferenceList(program.slot).size() - program.deniers.size();
  // A voter stores the round even if it is no majority, and the next home builds on it.
  const bool is_voted = context_->WantsMajority(program.slot, program.w);
  const auto denies = [&](NodeId node) { return node == home_ || Contains(program.deniers, node); };
  if (is_voted && !std::ranges::all_of(ring.Replicas(program.slot), denies)) return Verdict::kOpen;
  // A round needs R answers to its question, or a majority of votes.
  const size_t needed = is_voted ? context_->MajorityOf(program.slot) : replicas;
  return others < std::min<size_t>(program.r, needed) ? Verdict::kNeverRuns : Verdict::kOpen;
}

bool Inquiry::IsOver() const {
  return asked_ > kMostAsked ||
         std::none_of(programs_.begin(), programs_.end(), [this](const Program& program) {
           return VerdictOn(program) == Verdict::kOpen;
         });
}

void Inquiry::Tick(const NodeStep& step) {
  if (step.now.mono_us < due_us_ || ++asked_ > kMostAsked) return;
  due_us_ = step.now.mono_us + context_->timeouts.ReplicaUs() / 8;
  NamesByNode questions;
  for (const Program& program : programs_) {
    if (Testimony(program) != Verdict::kOpen) continue;
    for (const NodeId node : context_->ring->PreferenceList(program.slot)) {
      if (node != home_) PutFixed64(&questions[node], program.name);
    }
  }
  AskWitnesses(context_, step, questions, this);
}

// Returns nullptr if the node is no witness of such a program.
Inquiry::Program* Inquiry::Find(NodeId witness, uint64_t name) {
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return nullptr;
  Program* const program = &programs_[found->second];
  return Contains(context_->ring->PreferenceList(program->slot), witness) ? program : nullptr;
}

void Inquiry::Hear(NodeId from, const InquiryResponse& response, const Now& now) {
  was_answered_ = was_answered_ || from != context_->self();
  ForEachName(response.denied, [&](uint64_t name) {
    Program* const program = Find(from, name);
    if (program == nullptr || Contains(program->deniers, from)) return;
    const bool remembers = response.noted_for_us > now.mono_us - program->sent_us;
    if (remembers && response.placement == program->placement) program->deniers.push_back(from);
  });
  ForEachReceipt(response.receipts, [&](uint64_t name, std::string_view bytes) {
    Program* const program = Find(from, name);
    ProgramOutcome outcome;
    if (program != nullptr && bytes.empty()) program->is_voided = true;
    if (program == nullptr || Contains(program->holders, from) || !DecodeOutcome(bytes, &outcome))
      return;
    program->holders.push_back(from);
    program->outcome = std::move(outcome);
  });
}

}  // namespace cartwheel
