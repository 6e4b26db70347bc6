#include "cluster/search/scoring.h"

#include <algorithm>
#include <numeric>

#include "base/glob_prefix.h"
#include "search/scores.h"

namespace cartwheel::searching {
namespace {

bool ReadsWholeIndex(const Question& question, const IndexDefinition& definition) {
  return !question.readable || GlobsCoverPrefixes(*question.readable, definition.prefixes);
}

// Each partition counts once, by the replica that has the most.
uint64_t SumOfCount(const CoveringSet& set, size_t which) {
  std::vector<uint64_t> most;
  for (const auto& asking : set.askings()) {
    if (!asking->is_done() || which >= asking->matches.counts.size()) continue;
    for (const auto& [partition, count] : asking->matches.counts[which]) {
      if (most.size() <= partition) most.resize(partition + 1);
      most[partition] = std::max(most[partition], count);
    }
  }
  return std::accumulate(most.begin(), most.end(), uint64_t{0});
}

}  // namespace

void PlanScores(Question* question, SearchRequest* request) {
  question->asks_for_counts = false;
  if (question->basis || !NeedsScoreBasis(*request)) return;
  if (request->round.is_by_key && !request->with_scores) return;
  if (ReadsWholeIndex(*question, *request->definition)) {
    question->asks_for_counts = true;
  } else {
    // The counts would tell the user about keys that it may not read.
    request->basis = question->basis.emplace();
  }
}

void AdoptCounts(const CoveringSet& set, Question* question, SearchRequest* request) {
  std::vector<uint64_t> counts(kFirstTermCount + ScoredTermsOf(*request).size());
  for (size_t i = 0; i < counts.size(); ++i) counts[i] = SumOfCount(set, i);
  request->basis = question->basis = BasisOfCounts(*request, counts);
  question->asks_for_counts = false;
}

}  // namespace cartwheel::searching
