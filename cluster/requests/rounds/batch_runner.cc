#include "cluster/requests/rounds/batch_runner.h"

#include <algorithm>

#include "cluster/requests/in_place/batch_coding.h"

namespace cartwheel {

size_t BatchRunner::Run(Runner* runner) {
  op_->after = std::max(op_->after, runner->RunAll(step_, round_->batched.run, this).after);
  return ran_;
}

// The copy that the other replicas compared with may have been dropped.
bool BatchRunner::Trusts(size_t command, const VersionHead& head) {
  return head.hash != 0 || round_->have[round_->batched.origins[command].key] == 0;
}

bool BatchRunner::OnRan(ProgramOutcome* outcome) {
  constexpr size_t kMostBytes = 2 << 20;
  Batched& batched = round_->batched;
  const Batched::Origin& origin = batched.origins[ran_];
  AppendReply(origin.index, *outcome, &batched.replies);
  batched.parts[origin.part].replies_end = batched.replies.size();
  if (has_receipts_) round_->AddReceipt(batched.NameOf(ran_), *outcome);
  ++ran_;
  return batched.replies.size() < kMostBytes && round_->writes.size() < kMostBytes;
}

}  // namespace cartwheel
