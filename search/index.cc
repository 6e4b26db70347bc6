#include "search/index.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <bitset>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/work_meter.h"
#include "search/candidates.h"
#include "search/evaluator.h"
#include "search/tables.h"

namespace cartwheel {
namespace {

constexpr uint64_t kVisitWork = 100;
constexpr uint64_t kHitWork = 500;

std::optional<IndexedKey> KeyOfRow(const IndexRow* row) {
  return row == nullptr ? std::nullopt : std::optional(row->indexed());
}

}  // namespace

SearchIndex::SearchIndex(SharedDefinition definition)
    : tables_(std::make_shared<IndexTables>(std::move(definition))) {}
SearchIndex::~SearchIndex() = default;

uint64_t SearchIndex::Put(const Position& position, std::string_view key,
                          const SearchDocument& document) {
  return tables_->Put(position, key, document);
}

std::optional<IndexedKey> SearchIndex::Find(const Position& position) const {
  return KeyOfRow(tables_->Find(position));
}

std::optional<IndexedKey> SearchIndex::FirstToExpire() const {
  return KeyOfRow(tables_->FirstToExpire());
}

bool SearchIndex::Dismantle(uint64_t budget) { return tables_->Dismantle(budget); }
const SharedDefinition& SearchIndex::definition() const { return tables_->definition(); }
const IndexCounts& SearchIndex::counts() const { return tables_->counts(); }
size_t SearchIndex::bytes() const { return tables_->bytes(); }

// A row enters the queue once: when it is proposed, or when it changes, since it may then move to
// a place that the candidates have passed. Rows that are younger than the search do not count.
class IndexSearch::Run {
 public:
  Run(std::shared_ptr<IndexTables> tables, SearchRequest request, size_t most)
      : tables_(std::move(tables)), request_(std::move(request)), most_(most) {
    CHECK(request_.definition->stored == tables_->definition()->stored);
    tables_->Watch(&watcher_);
  }
  Run(const Run&) = delete;
  ~Run() { tables_->Unwatch(&watcher_); }

  bool Step(uint64_t budget, IndexedKeyFilter admit) {
    CHECK(!tables_->is_dismantled());
    for (const uint64_t before = work; work - before <= budget;) {
      if (queue_.size() < 2 && candidates_) {
        Refill();
      } else if (queue_.empty()) {
        return true;
      } else {
        JudgeNext(admit);
      }
    }
    return queue_.empty() && !candidates_;
  }

  uint64_t work = 0;
  bool has_more = false;
  std::vector<SearchHit> best;  // a heap with the worst on top

 private:
  static constexpr size_t kIdsPerPage = 256;

  void Enqueue(const IndexRow& row) {
    if (row.born >= began_) return;
    auto is_queued = queued_[row.id / kIdsPerPage][row.id % kIdsPerPage];
    if (is_queued) return;
    is_queued = true;
    queue_.push_back(row.id);
    PrefetchLine(row.data.data() + row.key_bytes);
  }

  void Refill() {
    batch_.rows.clear();
    if (!candidates_->Advance(&batch_)) {
      candidates_.reset();
      tables_->Unwatch(&watcher_);
    }
    work += std::exchange(batch_.work, 0);
    for (const IndexRow* row : batch_.rows) PrefetchWhole(row);
    for (const IndexRow* row : batch_.rows) Enqueue(*row);
  }

  void JudgeNext(IndexedKeyFilter admit) {
    const IndexRow* const row = tables_->RowAt(queue_.front());
    queue_.pop_front();
    work += kVisitWork;
    if (row == nullptr || row->born >= began_ || row->state != DocumentState::kIndexable) return;
    const IndexRow* const next = queue_.empty() ? nullptr : tables_->RowAt(queue_.front());
    if (evaluator_.Matches(row->cells(), next == nullptr ? "" : next->cells()) &&
        admit(row->indexed())) {
      Offer(most_ == 0 ? "" : evaluator_.Rank(), row->key());
    }
    work += evaluator_.TakeWork();
  }

  void Offer(std::string_view rank, std::string_view key) {
    if (best.size() < most_) {
      best.emplace_back();
    } else {
      has_more = true;
      if (best.empty() || std::tie(rank, key) > std::tie(best.front().rank, best.front().key))
        return;
      std::pop_heap(best.begin(), best.end());
    }
    best.back().rank = rank;
    best.back().key = key;
    std::push_heap(best.begin(), best.end());
    work += kHitWork + key.size();
  }

  const std::shared_ptr<IndexTables> tables_;
  const SearchRequest request_;
  const size_t most_;
  const uint64_t began_ = tables_->rows_made();
  const IndexTables::Watcher watcher_ = [this](const IndexRow& row) { Enqueue(row); };
  QueryEvaluator evaluator_{request_};
  std::unique_ptr<CandidateRows> candidates_ = CandidatesFor(request_.query->root, tables_.get());
  CandidateBatch batch_;
  std::deque<uint32_t> queue_;
  absl::flat_hash_map<uint32_t, std::bitset<kIdsPerPage>> queued_;
};

IndexSearch::IndexSearch(SearchIndex* index, const SearchRequest& request, size_t most)
    : run_(std::make_unique<Run>(index->tables_, request, most)) {}
IndexSearch::~IndexSearch() = default;

bool IndexSearch::Step(uint64_t budget, IndexedKeyFilter admit) {
  return run_->Step(budget, admit);
}
bool IndexSearch::has_more() const { return run_->has_more; }
uint64_t IndexSearch::work() const { return run_->work; }

std::vector<SearchHit> IndexSearch::TakeHits() {
  std::sort_heap(run_->best.begin(), run_->best.end());
  return std::move(run_->best);
}

}  // namespace cartwheel
