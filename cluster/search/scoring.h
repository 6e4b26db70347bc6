// The coordinator's part of ranking (docs/internals/search-scores.md). Before a ranked query, it
// asks a covering set for counts. The question then carries the basis that they give.
#pragma once

#include "cluster/search/covering_set.h"

namespace cartwheel::searching {

// Call it before a new question is asked. If the request needs a basis and the question has none,
// this gives it one, or lets it ask for counts first.
void PlanScores(Question* question, SearchRequest* request);
// The set has answered a question for counts. Afterwards the question asks for hits.
void AdoptCounts(const CoveringSet& set, Question* question, SearchRequest* request);

}  // namespace cartwheel::searching
