#include "cluster/programs/shared/inquiry.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

void AnswerInquiry(NodeContext* context, const NodeStep& step, NodeId from,
                   const InquiryRequest& request) {
  Testify(context, request.names, step.now, [&](const InquiryResponse& response) {
    step.Respond(from, response, context->replica.disk().sequences().applied);
  });
}

Inquiry::Inquiry(NodeContext* context, NodeId home, std::vector<Program> programs)
    : context_(context), home_(home), programs_(std::move(programs)) {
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
  // One stored copy of a pop will remove the element from all replicas. So its client must get it.
  // A second run of any other program would see the first, and so give a wrong answer.
  const bool would_repeat = program.may_wait() || context_->options.at_least_once;
  if (would_repeat && !program.holders.empty()) return Verdict::kStored;
  const Ring& ring = *context_->ring;
  if (ring.in_motion() || program.placement != context_->placement()) return Verdict::kOpen;
  const size_t replicas = ring.Replicas(program.slot).size();
  const bool has_w = program.holders.size() >= std::min<size_t>(program.w, replicas);
  // Any replica may read under a lease, so each must have the write.
  const auto has_it = [&](NodeId node) { return node == home_ || Contains(program.holders, node); };
  if (has_w && (context_->state->ReadLeaseUs() == 0 || program.w + ring.r() <= ring.n() ||
                std::ranges::all_of(ring.Replicas(program.slot), has_it)))
    return Verdict::kStored;
  const size_t others = ring.PreferenceList(program.slot).size() - program.deniers.size();
  return others < std::min<size_t>(program.r, replicas) ? Verdict::kNeverRuns : Verdict::kOpen;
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
    if (program == nullptr || Contains(program->holders, from) || !DecodeOutcome(bytes, &outcome))
      return;
    program->holders.push_back(from);
    program->outcome = std::move(outcome);
  });
}

}  // namespace cartwheel
