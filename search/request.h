// SearchRequest: what FT.SEARCH says, checked against a definition. It owns its bytes. It has no
// encoding: nodes send the words, and each parses them. Use it on the definition's thread.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/definition.h"

namespace cartwheel {

struct SearchQuery;

// The bound of LIMIT's offset plus count, and of KNN's k.
inline constexpr uint32_t kMostSearchResults = 10'000;

// A match. Hits have one total order on all nodes, in which the best is the least.
struct SearchHit {
  // Bytes that order as the distance of KNN, or else as SORTBY says. Without both they are empty.
  std::string rank;
  std::string key;

  auto operator<=>(const SearchHit&) const = default;
};

struct SearchRequest {
  SharedDefinition definition;
  std::shared_ptr<const SearchQuery> query;
  uint32_t offset = 0;
  uint32_t limit = 10;
  std::optional<uint32_t> nearest;  // KNN's k
  bool no_content = false;          // NOCONTENT, or RETURN 0

  // How many of the best hits the reply needs.
  uint32_t wanted() const { return limit == 0 ? 0 : nearest.value_or(offset + limit); }
};

// words[0] is the query. The index's name is not among them.
SearchResult<SearchRequest> ParseSearchRequest(SharedDefinition definition,
                                               std::span<const std::string_view> words);

}  // namespace cartwheel
