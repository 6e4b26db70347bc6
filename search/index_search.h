// IndexSearch: one search, in slices. The index may change between them. The search then judges
// each key that has a row all the time exactly once, by a value that it had meanwhile, and no key
// twice. It may be destroyed before or after its index.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <bitset>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "search/candidates.h"
#include "search/evaluator.h"
#include "search/index.h"

namespace cartwheel {

using IndexedKeyFilter = absl::FunctionRef<bool(const IndexedKey&)>;

class IndexSearch {
 public:
  // Keeps the best `most` hits.
  IndexSearch(SearchIndex* index, SearchRequest request, size_t most);
  IndexSearch(const IndexSearch&) = delete;
  ~IndexSearch() { Detach(); }

  // Returns true at the end. It calls `admit` once for each match, so the caller can count them by
  // partition. A refused row is no match. `admit` must not change the index.
  // The index must not be in the midst of a change.
  bool Step(uint64_t budget, IndexedKeyFilter admit);

  // Whether it has left out a hit because of `most`.
  bool has_more() const { return has_more_; }
  // The work of all steps.
  uint64_t work() const { return work_; }
  // Call it once, at the end. The best hit comes first.
  std::vector<SearchHit> TakeHits();

 private:
  static constexpr size_t kIdsPerPage = 256;

  void Detach();
  void Enqueue(const IndexRow& row);
  void Refill();
  void JudgeNext();
  void Judge(const IndexRow& row, const IndexRow& next, WorkMeter* meter);
  void EndLongRow();
  bool IsOutscored(const IndexRow& row);
  void Offer(std::string_view rank, std::string_view key);

  SearchIndex* index_;  // nullptr once it is dismantled
  const SearchRequest request_;
  const size_t most_;
  const uint64_t began_ = index_->rows_made();
  const bool is_plain_knn_ = request_.nearest && request_.query->root.children.empty() &&
                             request_.query->root.kind == QueryNode::Kind::kAnd;
  SearchIndex::Watcher watcher_;
  QueryEvaluator evaluator_{request_};
  std::unique_ptr<CandidateRows> candidates_ = CandidatesFor(request_.query->root, index_);
  CandidateBatch batch_;
  std::deque<uint32_t> queue_;
  absl::flat_hash_map<uint32_t, std::bitset<kIdsPerPage>> queued_;
  std::vector<SearchHit> best_;  // a heap with the worst on top
  bool has_more_ = false;
  uint64_t work_ = 0;
  const IndexedKeyFilter* admit_ = nullptr;  // of the present step
  std::optional<LongWork> long_row_;         // it holds the index
};

}  // namespace cartwheel
