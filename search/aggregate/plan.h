// Plan: what FT.AGGREGATE or FT.TAGVALS says, checked against a definition. Names have become
// slots. It owns its bytes (docs/internals/search.md).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/feature.h"
#include "search/aggregate/expression.h"

namespace cartwheel::aggregate {

// How a document's content becomes a property.
struct Source {
  enum class Form : uint8_t { kText, kLowerCase, kNumber, kJson };

  std::string content;  // its name among the contents of a hit
  size_t slot = 0;
  Form form = Form::kText;
};

// APPLY, or FILTER if it has no slot.
struct MapStep {
  Expression expression;
  std::optional<size_t> slot;
};

struct SortKey {
  size_t slot = 0;
  bool descends = false;
};

// SORTBY and LIMIT. As in Redis, a LIMIT joins the last such step behind the last GROUPBY.
struct ArrangeStep {
  std::vector<SortKey> keys;
  uint64_t offset = 0;
  uint64_t count = 10;
};

struct Reducer {
  enum class Kind : uint8_t { kCount, kDistinct, kSum, kMin, kMax, kMean, kSpread, kList, kFirst };

  Kind kind = Kind::kCount;
  size_t slot = 0;
  std::optional<SortKey> by = {};  // of kFirst
};

// Its rows have the keys, and then the reducers' results.
struct GroupStep {
  std::vector<size_t> keys;
  std::vector<Reducer> reducers;
};

struct Plan {
  // The words of the FT.SEARCH that finds the documents, without a LIMIT.
  std::vector<std::string> search;
  std::optional<uint32_t> nearest;  // KNN's k
  bool lists_tags = false;          // FT.TAGVALS: a row is one tag
  bool keeps_quotes = false;        // the search must do so (SearchRound)

  std::vector<Source> sources;
  std::optional<size_t> key_slot;
  std::optional<size_t> score_slot;
  // For LOAD * of a hash: a list of the names and values of all fields.
  std::optional<size_t> hash_slot;
  std::vector<std::variant<MapStep, ArrangeStep, GroupStep>> steps;
  std::vector<std::string> names;  // of the last step's slots
  bool shows_hash = false;         // those include `hash_slot`

  uint32_t page_rows = 0;  // WITHCURSOR's COUNT; 0: no cursor
  uint32_t idle_ms = 300'000;
  uint32_t timeout_ms = 0;  // 0: none was given
  size_t bytes = 0;         // about the memory of all this
};

// words[0] is the query.
SearchResult<Plan> PlanAggregation(const SharedDefinition& definition,
                                   std::span<const std::string_view> words,
                                   uint32_t level = kHighestLevel);
SearchResult<Plan> PlanTagValues(const IndexDefinition& definition, std::string_view field);

}  // namespace cartwheel::aggregate
