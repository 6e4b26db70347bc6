// SearchReference: all versions that clients have written, and what a query may find among them.
// It compares numbers and letters directly, and shares no code with the index.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/api/client_op.h"

namespace cartwheel::sim {

// Creates the index "hash" or "json" over the keys that begin with its name.
SearchOperation CreationOfIndex(uint32_t db, bool on_json);

struct DrawnQuery {
  enum class Order : uint8_t { kByKey, kRising, kFalling, kNearest, kByScore };

  bool on_json = false;
  int least = 0;  // of the number
  char tag = 0;   // 0: any
  Order order = Order::kByKey;
  size_t offset = 0;
  size_t limit = 10'000;
  bool is_restricted = false;   // to the keys that end in a digit below 5
  bool is_aggregation = false;  // that gives the same hits

  static DrawnQuery Draw(Random* random);
  SearchOperation Operation(uint32_t db) const;
  // Reads the rows of an aggregation's reply as hits.
  SearchFindings HitsOf(SearchFindings findings) const;
};

class SearchReference {
 public:
  struct Version {
    int number = 0;  // 0: the key is absent
    char tag = 'a';
    // A query may see it between these two times.
    int64_t from_us = 0;
    int64_t until_us = INT64_MAX;
  };
  struct Document {
    std::string key;
    std::vector<Version> versions = {Version()};
    bool is_written = false;   // a write is open
    bool is_in_doubt = false;  // each version may come back
    bool may_vanish = false;
    bool is_bare = false;  // at rest: the key exists, but its indexed fields have expired

    bool is_json() const { return key.starts_with("json"); }
    // The command that writes the last version.
    std::vector<std::string> Words() const;
  };

  // Says what is wrong with the findings of a query that ran between the two times.
  std::optional<std::string> Judge(const DrawnQuery& query, int64_t from_us, int64_t until_us,
                                   const SearchFindings& findings) const;
  // The same for the scores. It needs a ring at rest, and one version of each document.
  std::optional<std::string> JudgeScores(const DrawnQuery& query,
                                         const SearchFindings& findings) const;

  std::deque<Document> documents;
};

}  // namespace cartwheel::sim
