// QueryEvaluator decides whether a document's cells match a query, and ranks them. Nothing else
// does: the lists of an index only propose rows. The request must outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/cells.h"
#include "search/coarse_vector.h"
#include "search/query.h"
#include "search/request.h"
#include "search/scores.h"

namespace cartwheel {

// For a prefix, suffix, infix or fuzzy word. Adds to `work`.
bool FitsPattern(const QueryNode& node, std::string_view word, uint64_t* work);
// The same, also for kAnyOf.
bool FitsToken(const QueryNode& node, const CellTokens& token, uint64_t* work);

class QueryEvaluator {
 public:
  explicit QueryEvaluator(const SearchRequest& request)
      : definition_(*request.definition),
        query_(*request.query),
        is_by_key_(request.round.is_by_key),
        distances_(query_.distances.size()) {
    if (request.basis) scorer_.emplace(request);
  }

  // `next` are the cells of a call that follows soon, if they are known. The last two are the
  // coarse cells of both, which only save time.
  bool Matches(std::string_view cells, std::string_view next = {}, std::string_view coarse = {},
               std::string_view next_coarse = {});

  // These are about the last match. A view lasts until the next call.
  std::string_view Rank();
  std::string_view SortRank();
  double Score();
  // A rank that is no worse than that of Rank(), and cheaper. It needs ranks_by_score().
  std::string_view BestPossibleRank(std::span<const Fingerprint> fingerprints);
  // A quick test that Rank() is above an earlier rank. A no proves nothing.
  bool IsSurelyBehind(std::string_view rank);
  // Nothing if the field is missing, or beyond the radius.
  std::optional<float> Distance(size_t index);

  bool ranks_by_score() const { return scorer_ && !is_by_key_ && !query_.nearest && !query_.sort; }
  // With the meter of a LongWork, the walks of tokens pause.
  void set_meter(WorkMeter* meter) { meter_ = meter; }
  uint64_t TakeWork() { return std::exchange(work_, 0); }

 private:
  bool Holds(const QueryNode& node);
  bool HasToken(const QueryNode& node, std::string_view values);
  bool HasCode(const QueryNode& node, std::string_view values);
  bool GatherLeaves(const QueryNode& node, bool tests);
  double LeastDistance(size_t index);
  void AppendCode(uint64_t code);
  std::string_view RankOfScore(double score);

  const IndexDefinition& definition_;
  const SearchQuery& query_;
  const bool is_by_key_;
  std::string_view cells_;
  std::string_view next_;
  std::string_view coarse_cells_;
  std::string_view next_coarse_;
  std::vector<std::optional<float>> distances_;  // those that are computed for `cells_`
  std::optional<TextScorer> scorer_;
  std::optional<size_t> words_;  // of `cells_`, if they are known
  std::vector<const QueryNode*> leaves_;
  std::vector<std::optional<CoarseQuery>> coarse_;  // for each distance, once it is needed
  std::string rank_;
  uint64_t work_ = 0;
  WorkMeter* meter_ = nullptr;
};

}  // namespace cartwheel
