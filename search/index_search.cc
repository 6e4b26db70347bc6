#include "search/index_search.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"

namespace cartwheel {
namespace {

constexpr uint64_t kVisitWork = 100;
constexpr uint64_t kHitWork = 500;
// The evaluator prefetches the vector of a row this far ahead, which hides the wait for memory.
constexpr size_t kRowsAhead = 4;

}  // namespace

IndexSearch::IndexSearch(SearchIndex* index, SearchRequest request, size_t most)
    : index_(index), request_(std::move(request)), most_(most) {
  CHECK(request_.definition->stored == index_->definition()->stored);
  watcher_ = [this](const IndexRow* row) {
    if (row == nullptr) return Detach();
    if (candidates_) Enqueue(*row);
  };
  index_->Watch(&watcher_);
}

void IndexSearch::Detach() {
  if (long_row_) EndLongRow();
  candidates_.reset();
  if (index_ != nullptr) std::exchange(index_, nullptr)->Unwatch(&watcher_);
}

void IndexSearch::EndLongRow() {
  long_row_.reset();
  index_->Release();
}

bool IndexSearch::Step(uint64_t budget, IndexedKeyFilter admit) {
  CHECK(index_ != nullptr && !index_->is_changing());
  admit_ = &admit;
  for (const uint64_t before = work_; work_ - before <= budget;) {
    if (long_row_) {
      work_ += LongWork::kStepWork;
      if (long_row_->Step()) EndLongRow();
    } else if (queue_.size() <= kRowsAhead && candidates_) {
      Refill();
    } else if (queue_.empty()) {
      break;
    } else {
      JudgeNext();
    }
  }
  admit_ = nullptr;
  return queue_.empty() && !candidates_ && !long_row_;
}

// A row enters the queue once: when it is proposed, or when it changes, since it may then move to
// a place that the candidates have passed. Rows that are younger than the search do not count.
void IndexSearch::Enqueue(const IndexRow& row) {
  if (row.born >= began_) return;
  auto is_queued = queued_[row.id / kIdsPerPage][row.id % kIdsPerPage];
  if (is_queued) return;
  is_queued = true;
  queue_.push_back(row.id);
  const bool needs_only_copies = is_plain_knn_ && !row.coarse.empty();
  if (!needs_only_copies) PrefetchLine(row.data.data() + row.key_bytes);
  if (!request_.query->distances.empty()) PrefetchLine(row.coarse.data());
  if (evaluator_.ranks_by_score()) PrefetchLine(row.fingerprints.data());
}

void IndexSearch::Refill() {
  batch_.rows.clear();
  if (!candidates_->Advance(&batch_)) candidates_.reset();
  work_ += std::exchange(batch_.work, 0);
  for (const IndexRow* row : batch_.rows) PrefetchWhole(row);
  for (const IndexRow* row : batch_.rows) Enqueue(*row);
}

void IndexSearch::JudgeNext() {
  const IndexRow* const row = index_->RowAt(queue_.front());
  queue_.pop_front();
  work_ += kVisitWork;
  if (row == nullptr || row->born >= began_ || row->state != DocumentState::kIndexable) return;
  if (AreLongCells(*request_.definition, row->cells())) {
    index_->Hold();
    long_row_.emplace([this, row](WorkMeter* meter) { Judge(*row, *row, meter); });
    return;
  }
  const IndexRow* next = queue_.size() < kRowsAhead ? row : index_->RowAt(queue_[kRowsAhead - 1]);
  Judge(*row, next != nullptr ? *next : *row, nullptr);
}

void IndexSearch::Judge(const IndexRow& row, const IndexRow& next, WorkMeter* meter) {
  evaluator_.set_meter(meter);
  if (evaluator_.Matches(row.cells(), next.cells(), row.coarse, next.coarse) && GoesOn(meter, 0) &&
      (*admit_)(row.indexed()) && !IsOutscored(row)) {
    Offer(most_ == 0 ? "" : evaluator_.Rank(), row.key());
  }
  work_ += evaluator_.TakeWork();
}

// Most matches cannot enter a full heap, and so need no exact score or distance.
bool IndexSearch::IsOutscored(const IndexRow& row) {
  if (!has_more_ || best_.empty()) return false;
  if (!evaluator_.ranks_by_score()) return evaluator_.IsSurelyBehind(best_[0].rank);
  const int order = evaluator_.BestPossibleRank(row.fingerprints).compare(best_[0].rank);
  return order > 0 || (order == 0 && row.key() > best_[0].key);
}

void IndexSearch::Offer(std::string_view rank, std::string_view key) {
  using Order = std::pair<std::string_view, std::string_view>;
  if (request_.HasPassed(rank, key)) return;
  if (best_.size() < most_) {
    best_.emplace_back();
  } else {
    has_more_ = true;
    if (best_.empty() || Order(rank, key) > Order(best_[0].rank, best_[0].key)) return;
    std::pop_heap(best_.begin(), best_.end());
  }
  best_.back().rank = rank;
  best_.back().key = key;
  std::push_heap(best_.begin(), best_.end());
  work_ += kHitWork + key.size();
}

std::vector<SearchHit> IndexSearch::TakeHits() {
  std::sort_heap(best_.begin(), best_.end());
  return std::move(best_);
}

}  // namespace cartwheel
