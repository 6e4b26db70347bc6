// SearchIndex: the documents of one definition in memory, and searches among them. It reads no
// store and no clock. Work is in the units of base/work_meter.h. Use it on the definition's thread.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/document.h"
#include "storage/position.h"

namespace cartwheel {

class IndexTables;

// The view lasts until the index changes.
struct IndexedKey {
  Position position;
  std::string_view key;
  int64_t until_ms = 0;
};
using IndexedKeyFilter = absl::FunctionRef<bool(const IndexedKey&)>;

struct IndexCounts {
  uint64_t documents = 0;
  uint64_t failed = 0;   // keys whose present value cannot be indexed
  uint64_t terms = 0;    // different words and tags
  uint64_t records = 0;  // entries in the lists of terms, numbers and places
  std::string last_failure;
  std::string last_failed_key;
};

class SearchIndex {
 public:
  explicit SearchIndex(SharedDefinition definition);
  // Frees all at once. Call Dismantle first if the index may be large.
  ~SearchIndex();

  // Adds or replaces the key's row. An absent document removes it, unless an expiry may uncover
  // one. No search finds such a row, or that of a failed document. The document must not be
  // interrupted. Returns its work.
  uint64_t Put(const Position& position, std::string_view key, const SearchDocument& document);

  std::optional<IndexedKey> Find(const Position& position) const;
  // The row with the earliest `until_ms`, if any has one.
  std::optional<IndexedKey> FirstToExpire() const;
  // Frees a part, and returns true once little is left. From the first call on, only bytes() and
  // Dismantle may be called, and no search may take a step.
  bool Dismantle(uint64_t budget);

  const SharedDefinition& definition() const;
  const IndexCounts& counts() const;
  size_t bytes() const;

 private:
  friend class IndexSearch;
  std::shared_ptr<IndexTables> tables_;
};

// One search, in slices. The index may change between them. The search then judges each key that
// has a row all the time exactly once, by a value that it had meanwhile, and no key twice.
// It may be destroyed before or after its index.
class IndexSearch {
 public:
  // Keeps the best `most` hits.
  IndexSearch(SearchIndex* index, const SearchRequest& request, size_t most);
  ~IndexSearch();

  // Returns true at the end. It calls `admit` once for each match, so the caller can count them by
  // partition. A refused row is no match. `admit` must not change the index.
  bool Step(uint64_t budget, IndexedKeyFilter admit);

  // Whether it has left out a hit because of `most`.
  bool has_more() const;
  // The work of all steps.
  uint64_t work() const;
  // Call it once, at the end. The best hit comes first.
  std::vector<SearchHit> TakeHits();

 private:
  class Run;
  std::unique_ptr<Run> run_;
};

}  // namespace cartwheel
