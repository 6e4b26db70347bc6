// Votes, on a round that is a part of a transaction across slots (docs/internals/across.md).
#include <algorithm>

#include "cluster/programs/rounds/votes.h"
#include "cluster/programs/shared/electorate.h"

namespace cartwheel {

// Promises are in memory only. So all prompt peers must give one: then any one node may forget its
// own. The round never runs again, because a peer could keep the promise of its earlier run.
Tally Votes::CountPromises(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  RoundBallot& ballot = round.ballot;
  if (ballot.is_prepared) return Tally::kOpen;
  if (ballot.met_news) {
    ++context_->counters.rounds_refused;
    return GiveUp(step, op);
  }
  NodeList hoped = ballot.Agreeing();  // and those that may still agree
  for (const Asked& asked : op->asked) {
    if (!IsOpen(*op, asked.node) || op->HasFailed(asked.node)) continue;
    if (context_->liveness.IsPrompt(asked.node)) return Tally::kOpen;
    hoped.push_back(asked.node);
  }
  const Electorate voters(*context_, op->slot());
  if (round.is_voted && !voters.AreEnough(ballot.Agreeing()))
    return AskOthers(step, op) || voters.AreEnough(hoped) ? Tally::kOpen : GiveUp(step, op);
  NodeList with_bases;
  for (const RoundBallot::Yes& yes : ballot.yeses)
    yes.lacked.empty() ? with_bases.push_back(yes.from) : SendBases(step, op, yes, 0);
  // The replies must not rest on a write that only this node has. The next try finds it spread.
  if (round.is_voted && !ballot.is_confirmed && !voters.AreEnough(with_bases)) {
    CODE_PROBE(context_, "programs/across-base-lacked");
    return GiveUp(step, op);
  }
  ballot.is_prepared = true;
  op->hedge_us = op->timeout_us = kNoDeadline;
  op->final_us = step.now.mono_us + 2 * kLongestTransactionUs;  // Participant ends it long before
  operations_->Schedule(*op);
  answers_->SayPrepared(*op);
  return Tally::kOpen;
}

// Each peer that has promised stores the writes by itself, and acknowledges them.
Tally Votes::Commit(const NodeStep& step, Operation* op) {
  RoundBallot& ballot = RoundOf(*op).ballot;
  op->asked.clear();
  for (const RoundBallot::Yes& yes : std::exchange(ballot.yeses, {})) {
    if (context_->liveness.IsAlive(yes.from)) op->asked.push_back({.node = yes.from});
  }
  op->failed.clear();
  op->final_us = step.now.mono_us + 2 * operations_->StageUs(*op);
  return Win(step, op);
}

}  // namespace cartwheel
