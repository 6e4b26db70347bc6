// QueryEvaluator decides whether a document's cells match a query, and ranks them. Nothing else
// does: the lists of an index only propose rows. The request must outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/query.h"
#include "search/request.h"

namespace cartwheel {

// For a prefix, suffix, infix or fuzzy word. Adds to `work`.
bool FitsPattern(const QueryNode& node, std::string_view word, uint64_t* work);

class QueryEvaluator {
 public:
  explicit QueryEvaluator(const SearchRequest& request)
      : definition_(*request.definition),
        query_(*request.query),
        distances_(query_.distances.size()) {}

  // `next` are the cells of the next call, if they are known.
  bool Matches(std::string_view cells, std::string_view next = {});

  // These are about the last match. A view lasts until the next call.
  std::string_view Rank();
  std::string_view SortRank();
  // Nothing if the field is missing, or beyond the radius.
  std::optional<float> Distance(size_t index);

  uint64_t TakeWork() { return std::exchange(work_, 0); }

 private:
  bool Holds(const QueryNode& node);
  bool HasToken(const QueryNode& node, std::string_view values);
  bool HasCode(const QueryNode& node, std::string_view values);
  void AppendCode(uint64_t code);

  const IndexDefinition& definition_;
  const SearchQuery& query_;
  std::string_view cells_;
  std::string_view next_;
  std::vector<std::optional<float>> distances_;  // those that are computed for `cells_`
  std::string rank_;
  uint64_t work_ = 0;
};

}  // namespace cartwheel
