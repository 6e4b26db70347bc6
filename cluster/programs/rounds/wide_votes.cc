// Votes, where the home and one peer are no majority
// (docs/internals/votes.md#more-than-three-replicas).
#include <algorithm>

#include "cluster/programs/rounds/votes.h"

namespace cartwheel {

Tally Votes::CountWide(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  RoundBallot& ballot = round.ballot;
  size_t silent = 0;
  size_t lost = 0;
  for (const Asked& asked : op->asked) {
    if (!IsOpen(*op, asked.node)) continue;
    if (!op->HasFailed(asked.node) && context_->liveness.IsPrompt(asked.node)) return Tally::kOpen;
    ++(op->HasFailed(asked.node) ? lost : silent);
  }
  const bool has_enough = ballot.yeses.size() >= ballot.needed;
  // While the home waited for a silent peer, the first claims may have ended.
  if (ballot.claims && (ballot.met_news || (has_enough && silent != 0 && ballot.losses == 0)))
    return LoseClaims(step, op);
  if (has_enough) {
    NodeList peers;
    for (const RoundBallot::Yes& yes : ballot.yeses) peers.push_back(yes.from);
    ballot.claims = false;
    ballot.yeses.clear();
    ballot.refusers.clear();
    operations_->Renumber(op);
    operations_->EnterStage(step, op, Stage::kVoting);
    Ask(step, op, peers);
    return Tally::kOpen;
  }
  const bool may_be_stored =
      !ballot.claims && !round.writes.empty() && ballot.yeses.size() + silent + lost != 0;
  if ((may_be_stored || ballot.refusers.empty()) &&
      (AskOthers(step, op) || ballot.yeses.size() + silent >= ballot.needed))
    return Tally::kOpen;
  if (may_be_stored) return GiveUp(step, op);
  return ballot.claims ? LoseClaims(step, op) : Lose(step, op);
}

// A home that tries again at once keeps its claims, or plain SETs would starve it.
Tally Votes::LoseClaims(const NodeStep& step, Operation* op) {
  CODE_PROBE(context_, "programs/vote-claim-refused");
  const RoundBallot& ballot = RoundOf(*op).ballot;
  for (size_t i = 0; ballot.met_hold && i < ballot.yeses.size(); ++i) {
    step.Request(ballot.yeses[i].from, WritesRequest{.epoch = context_->epoch(),
                                                     .stamp = context_->StampOf(step.now),
                                                     .slot = op->slot()});
  }
  return Lose(step, op);
}

}  // namespace cartwheel
