#include "cluster/programs/across/across.h"

namespace cartwheel {

void Across::On(const NodeStep& step, NodeId from, const PrepareResponse& response) {
  transactions_.With(step, response.transaction,
                     [&](Attempt& attempt) { return attempt.On(step, from, response); });
}

void Across::On(const NodeStep& step, NodeId from, const TransactionWord& word) {
  participant_.On(step, from, word);
  if (word.word != Saying::kCommitted && word.word != Saying::kAborted) return;
  transactions_.With(step, word.transaction, [&](Attempt& attempt) {
    return attempt.OnDecided(step, word.word == Saying::kCommitted);
  });
}

void Across::On(const NodeStep& step, NodeId from, const TransactionVerdict& verdict) {
  participant_.On(step, from, verdict);
  transactions_.With(step, verdict.transaction,
                     [&](Attempt& attempt) { return attempt.On(step, from, verdict); });
}

}  // namespace cartwheel
