#include "cluster/programs/rounds/lone_runner.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

bool LoneRunner::Suits(const NodeContext& context, const Round& round) {
  if (round.entries.size() != 1 || round.places.size() != 1 || !round.late.empty()) return false;
  const Round::Entry& entry = round.entries[0];
  const ProgramCall& call = entry.call;
  if (entry.is_long || entry.may_wait() || call.may_wait || entry.bytes.is_large()) return false;
  if (!call.watched.empty() || entry.HasScript() || round.OnlyReads()) return false;
  return round.have[0] != 0 && context.state->members.size() > 1 &&
         !context.ring->Moves(entry.slot) && context.replica.OpenBytes(round.places[0]) != 0;
}

bool LoneRunner::TryRun(const NodeStep& step) {
  const Round::Entry& entry = round_->entries[0];
  const KeyName key = round_->KeyAt(0);
  if (op_->cache && op_->cache->Decide(0, {round_->places[0], key.db, key.bytes}, step.now)) {
    round_->have[0] = 0;
    return false;
  }
  const Ran ran = runner_->RunOne(step, entry.call, entry.slot, this);
  CODE_PROBE_IF(context_, "programs/lone-write-runs-in-place", ran.commands != 0);
  op_->after = std::max(op_->after, ran.after);
  return ran.commands != 0;
}

bool LoneRunner::OnRan(ProgramOutcome* outcome) {
  round_->entries[0].outcome = std::move(*outcome);
  return true;
}

}  // namespace cartwheel
