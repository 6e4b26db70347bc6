// WordCounts counts the documents of one index for its scores, by partition, because the replicas
// of a query hold different partitions. A count begins as a walk over a term's lists. If those are
// long, the count stays and follows the writes, so that the next query need not walk them.
//
// Invariant: during its walk, a count has exactly the rows in `counted`. Afterwards it has all.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <bitset>
#include <list>
#include <memory>
#include <vector>

#include "base/feature.h"
#include "search/candidates.h"
#include "search/scores.h"

namespace cartwheel {

class WordCounts {
 public:
  static constexpr size_t kIdsPerPage = 256;

  // As the field of a term: a document counts if any of its TEXT fields has the word.
  static constexpr size_t kAnyField = SIZE_MAX;

  struct Count {
    ScoredTerm term;              // without a leaf; for the totals, it matches all
    std::vector<uint64_t> rows;   // by partition
    std::vector<uint64_t> words;  // likewise, only for the totals
    std::unique_ptr<CandidateRows> walk = nullptr;  // nullptr once it has ended
    absl::flat_hash_map<uint32_t, std::bitset<kIdsPerPage>> counted = {};
    uint64_t walked = 0;       // rows
    uint64_t last_change = 0;  // a change counts once, however often its row has the word
  };

  // The slots are divided evenly among the partitions.
  WordCounts(SearchIndex* index, uint32_t partitions);
  WordCounts(const WordCounts&) = delete;
  ~WordCounts();

  // A holder may keep a count after the index has ended, but must not use it then.
  const std::shared_ptr<Count>& totals() const { return totals_; }
  // The term must be no pattern.
  std::shared_ptr<Count> Open(const ScoredTerm& term);
  // Walks a few rows, and adds to `work`. Returns whether the count is complete.
  bool Advance(const std::shared_ptr<Count>& count, uint64_t* work);

  // Adds a document with these cells and the row's fingerprints, or takes it out. Returns its work.
  uint64_t Change(const IndexRow& row, std::string_view cells, bool adds, WorkMeter* meter);
  size_t bytes() const;

 private:
  using Kept = std::list<std::shared_ptr<Count>>;

  void Apply(const IndexRow& row, bool adds, Count* count) const;
  Kept::iterator Find(const ScoredTerm& term);
  Kept::iterator Forget(Kept::iterator count);
  size_t BytesOfCount() const;
  void MakeRoom();

  SearchIndex* const index_;
  const uint32_t partitions_;
  const std::shared_ptr<Count> totals_;
  Kept kept_;  // the last used one is last
  absl::flat_hash_map<Fingerprint, absl::InlinedVector<Kept::iterator, 1>> by_fingerprint_;
  size_t walks_ = 0;  // of `kept_`
  uint64_t changes_ = 0;
  CandidateBatch batch_;
};

// Fetches the counts for one request, in slices. It may be destroyed before or after its index.
class ScoreCounting {
 public:
  // `level` is the ring's, because all replicas must count alike.
  ScoreCounting(SearchIndex* index, const SearchRequest& request, uint32_t partitions,
                uint32_t level = kHighestLevel);

  // Does a little, and adds to `work`. Returns true at the end.
  bool Step(uint64_t* work);
  // In the order that BasisOfCounts takes.
  std::vector<PartitionCounts> TakeCounts() { return std::move(counts_); }

 private:
  WordCounts* const source_;
  std::vector<ScoredTerm> terms_;
  std::shared_ptr<WordCounts::Count> open_ = source_->totals();
  std::vector<PartitionCounts> counts_;
};

}  // namespace cartwheel
