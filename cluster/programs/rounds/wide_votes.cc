// Votes, where the home and one peer may be no majority (docs/internals/votes.md#wide-votes).
#include "cluster/programs/rounds/votes.h"
#include "cluster/programs/shared/electorate.h"

namespace cartwheel {

Tally Votes::CountWide(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  RoundBallot& ballot = round.ballot;
  const Electorate voters(*context_, op->slot());
  const NodeList agreeing = ballot.Agreeing();
  NodeList hoped = agreeing;  // and those that may still agree
  bool has_lost = false;
  for (const Asked& asked : op->asked) {
    if (!IsOpen(*op, asked.node)) continue;
    if (op->HasFailed(asked.node)) {
      has_lost = true;
    } else if (context_->liveness.IsPrompt(asked.node)) {
      return Tally::kOpen;
    } else {
      hoped.push_back(asked.node);
    }
  }
  if (ballot.claims && ballot.met_news) return LoseClaims(step, op);
  if (voters.AreEnough(agreeing)) {
    if (!ballot.claims) return Win(step, op);
    // While the home waited for a silent peer, the first claims may have ended.
    if (hoped != agreeing && ballot.losses == 0) return LoseClaims(step, op);
    CODE_PROBE_IF(context_, "programs/vote-in-both-placements", context_->ring->in_motion());
    ballot.claims = false;
    ballot.yeses.clear();
    ballot.refusers.clear();
    operations_->Renumber(op);
    op->asked.clear();
    op->failed.clear();
    operations_->Prolong(step, op);
    Ask(step, op, agreeing);
    return Tally::kOpen;
  }
  const bool may_be_stored =
      !ballot.claims && !round.writes.empty() && (has_lost || !hoped.empty());
  if ((may_be_stored || ballot.refusers.empty()) &&
      (AskOthers(step, op) || voters.AreEnough(hoped)))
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
