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

// The bound of one round's offset plus count, and of KNN's k.
inline constexpr uint32_t kMostSearchResults = 10'000;
// The bound of each number of LIMIT, as in Redis.
inline constexpr uint32_t kMostLimit = 1'000'000;

// A match. Hits have one total order on all nodes, in which the best is the least.
struct SearchHit {
  // Bytes that order as the distance of KNN, or else as SORTBY says, or else by falling scores.
  // Without all three they are empty.
  std::string rank;
  std::string key;

  auto operator<=>(const SearchHit&) const = default;
};

// What a score needs to know of the whole index (search/scores.h). The default knows nothing.
struct ScoreBasis {
  double mean_words = 32;         // of a document
  std::vector<double> idfs = {};  // for each scored term; a missing one is 1
};

// One part of a long walk over the hits. Its numbers take the place of LIMIT's.
struct SearchRound {
  uint32_t offset = 0;
  uint32_t limit = 0;
  std::optional<SearchHit> after = {};  // this hit and the better ones are counted, but not listed
  bool is_by_key = false;               // all ranks are empty
  bool lists_tags = false;              // the contents are the tags of RETURN's first field
  bool keeps_quotes = false;            // the content of a JSON path is always a JSON text
};

struct SearchRequest {
  SharedDefinition definition;
  std::shared_ptr<const SearchQuery> query;
  uint32_t offset = 0;
  uint32_t limit = 10;
  std::optional<uint32_t> nearest;  // KNN's k
  bool no_content = false;          // NOCONTENT, or RETURN 0
  bool with_scores = false;
  bool names_scorer = false;
  std::optional<ScoreBasis> basis;  // from the coordinator; without it all scores are 0
  SearchRound round;
  uint32_t timeout_ms = 0;  // 0: none

  void Narrow(const SearchRound& to) {
    round = to;
    offset = to.offset;
    limit = to.limit;
  }
  bool HasPassed(std::string_view rank, std::string_view key) const {
    const std::optional<SearchHit>& last = round.after;
    return last && (rank != last->rank ? rank < last->rank : key <= last->key);
  }
  // How many of the best hits the reply needs.
  uint32_t wanted() const { return limit == 0 ? 0 : nearest.value_or(offset + limit); }
};

// words[0] is the query. The index's name is not among them.
SearchResult<SearchRequest> ParseSearchRequest(SharedDefinition definition,
                                               std::span<const std::string_view> words);

}  // namespace cartwheel
