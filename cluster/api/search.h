// What clients ask and learn of search indexes (docs/internals/search.md). Plain data.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/types.h"

namespace cartwheel {

struct IndexDefinition;

// The ring's definitions are this hash of kLibrariesDb. A value is an IndexDefinition::stored.
inline constexpr std::string_view kIndexesKey = "indexes";
inline std::string FieldOfIndex(uint32_t db, std::string_view name) {
  return std::to_string(db).append(":").append(name);
}
inline constexpr size_t kMostIndexes = 1000;

// It answers with a SearchAnswer, or fails as a read or a program does.
// A query may wait for kMostSearchUs while replicas work on it.
inline constexpr int64_t kMostSearchUs = 30'000'000;
struct SearchOperation {
  enum class Verb : uint8_t {
    kCreate,
    kDrop,
    kDropAll,
    kList,
    kInfo,
    kQuery,
    kAggregate,
    kTagValues,
    kReadCursor,
    kDeleteCursor,
    kAddAlias,
    kUpdateAlias,
    kDeleteAlias,
  };

  Verb verb = Verb::kQuery;
  uint8_t r = 0;
  uint8_t w = 0;
  uint32_t db = 0;        // kDropAll also takes kAllDbs
  std::string name = {};  // of an index or an alias
  // kCreate: one word, the IndexDefinition::stored. Otherwise the command's words behind that name.
  std::vector<std::string> words = {};
  // Only keys that match one of these globs are found and counted. Nothing: all keys.
  std::optional<std::vector<std::string>> readable = {};
  uint64_t owner = 0;  // stands for the user and its rights; a cursor serves no other
  bool is_resp3 = false;
};

// For FT.INFO. Documents and failures count each key once. The sizes are sums over the nodes that
// have answered.
struct IndexFigures {
  uint64_t failures = 0;
  uint64_t terms = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint32_t built_permille = 1000;  // below 1000, the counts are incomplete
  bool is_past_memory = false;     // likewise
  std::string last_failure;
  std::string last_failed_key;
};

struct SearchFindings {
  enum class Outcome : uint8_t { kDone, kNoIndex, kExists, kRefused };
  struct Hit {
    std::string key;
    std::vector<std::pair<std::string, std::string>> contents;
    double score = 0;
  };

  Outcome outcome = Outcome::kDone;
  std::string error;               // of kRefused: a whole line, without the leading '-'
  std::vector<std::string> names;  // of kList, sorted
  std::shared_ptr<const IndexDefinition> definition;  // of the named index, unless the verb writes
  uint64_t total = 0;                                 // the matches; for kInfo, the documents
  bool no_content = false;
  bool with_scores = false;
  std::vector<Hit> hits;
  // Of kAggregate to kDeleteCursor: the whole reply in RESP, because the core writes it in slices.
  std::string reply;
  IndexFigures figures;
};
// Never nullptr. The pointer keeps all other answers small.
struct SearchAnswer {
  std::shared_ptr<SearchFindings> findings;
};

// One index, as far as this node holds it.
struct LocalIndexStatus {
  uint32_t db = 0;
  std::string name;
  uint64_t documents = 0;
  uint64_t backlog = 0;  // changed keys that wait
  IndexFigures figures;
};

}  // namespace cartwheel
