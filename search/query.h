// SearchQuery: the parsed parts of a request that only this folder reads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/definition.h"
#include "values/geo_search.h"

namespace cartwheel {

struct QueryNode {
  enum class Kind : uint8_t {
    kAnd,  // without children it matches all
    kOr,   // without children it matches nothing
    kNot,
    kIgnored,  // a stop word; only the parser sees it
    kAnyOf,    // one of `words`, which are sorted, or a word with the stem `stem`
    kPhrase,   // `words`, one behind the other
    kPrefix,   // this and the next three have their pattern in words[0]
    kSuffix,
    kInfix,
    kFuzzy,
    kRange,
    kCircle,
    kMissing,  // ismissing
    kNear,     // VECTOR_RANGE
  };

  Kind kind = Kind::kAnd;
  size_t field = 0;
  std::vector<QueryNode> children = {};
  std::vector<std::string> words = {};
  std::string stem = {};
  size_t edits = 0;
  uint64_t least = 0;  // the codes of a range's first and last numbers
  uint64_t most = 0;
  GeoShape circle = {};
  size_t distance = 0;  // of kNear: an index into SearchQuery::distances
  double weight = 1;    // of a leaf: a factor of its score
};

// The distance of a field from a given vector.
struct QueryDistance {
  size_t field = 0;
  std::string vector;
  std::optional<float> radius;
  std::string name;  // in the reply; empty if the reply does not have it
};

// A value that RETURN or SORTBY names.
struct QueryColumn {
  std::string name;
  std::optional<size_t> distance;
  std::optional<size_t> field;
  std::string identifier;
  std::shared_ptr<const JsonPath> path;
};

struct SearchQuery {
  QueryNode root;
  std::vector<QueryDistance> distances;
  std::optional<uint32_t> nearest;  // KNN's k; its distance is the last one
  std::optional<QueryColumn> sort;
  bool descends = false;
  std::vector<QueryColumn> returned;
  bool returns_whole_hash = false;
};

// FILTER or GEOFILTER.
struct QueryFilter {
  FieldType type = FieldType::kNumeric;
  std::string_view field;
  std::string bounds;  // as in a query, behind the `[`
};

struct QuerySettings {
  std::map<std::string_view, std::string_view> parameters;
  uint32_t dialect = 1;
  bool is_verbatim = false;            // words have no stems
  std::shared_ptr<Language> language;  // for the stems; nullptr: that of the index
  std::vector<QueryFilter> filters;
  std::vector<std::string_view> text_fields;  // INFIELDS; none: all
};

// Fills `root`, `distances` and `nearest`.
SearchResult<SearchQuery> ParseSearchQuery(const IndexDefinition& definition,
                                           const QuerySettings& settings, std::string_view text);

}  // namespace cartwheel
