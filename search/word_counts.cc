#include "search/word_counts.h"

#include <algorithm>
#include <utility>

#include "base/prefetch.h"
#include "base/work_meter.h"
#include "search/cells.h"
#include "search/evaluator.h"

namespace cartwheel {
namespace {

// A shorter walk costs a query little, so writes need not keep its count.
constexpr uint64_t kLeastKeptRows = 64;
constexpr size_t kMostKeptCountBytes = 2 << 20;

PartitionCounts WithoutZeros(const std::vector<uint64_t>& by_partition) {
  PartitionCounts counts;
  for (uint32_t partition = 0; partition < by_partition.size(); ++partition) {
    if (by_partition[partition] != 0) counts.emplace_back(partition, by_partition[partition]);
  }
  return counts;
}

bool IsSameWord(const QueryNode& a, const QueryNode& b) {
  return a.field == b.field && a.words == b.words && a.stem == b.stem;
}

QueryNode ConditionOf(const IndexDefinition& definition, const QueryNode& word) {
  if (word.field != WordCounts::kAnyField) return word;
  QueryNode any{QueryNode::Kind::kOr};
  for (size_t field = 0; field < definition.fields.size(); ++field) {
    if (definition.fields[field].type == FieldType::kText)
      any.children.emplace_back(word).field = field;
  }
  return any;
}

}  // namespace

WordCounts::WordCounts(SearchIndex* index, uint32_t partitions)
    : index_(index), partitions_(partitions), totals_(std::make_shared<Count>()) {
  totals_->rows.resize(partitions);
  totals_->words.resize(partitions);
  totals_->walk = CandidatesFor(totals_->term.word, index);
}

// A walk has bookmarks in the index's lists.
WordCounts::~WordCounts() {
  totals_->walk.reset();
  for (const auto& count : kept_) count->walk.reset();
}

size_t WordCounts::BytesOfCount() const { return sizeof(Count) + partitions_ * sizeof(uint64_t); }

size_t WordCounts::bytes() const { return (kFirstTermCount + kept_.size()) * BytesOfCount(); }

WordCounts::Kept::iterator WordCounts::Find(const ScoredTerm& term) {
  const auto found = by_fingerprint_.find(term.fingerprints.front());
  if (found == by_fingerprint_.end()) return kept_.end();
  for (const Kept::iterator count : found->second) {
    if (IsSameWord((*count)->term.word, term.word)) return count;
  }
  return kept_.end();
}

WordCounts::Kept::iterator WordCounts::Forget(Kept::iterator count) {
  for (const Fingerprint fingerprint : (*count)->term.fingerprints) {
    auto& others = by_fingerprint_[fingerprint];
    others.erase(std::ranges::find(others, count));
    if (others.empty()) by_fingerprint_.erase(fingerprint);
  }
  walks_ -= (*count)->walk ? 1 : 0;
  return kept_.erase(count);
}

// It also ends the walks for which no query waits any more.
void WordCounts::MakeRoom() {
  const auto is_full = [this] { return bytes() >= kMostKeptCountBytes; };
  for (auto at = kept_.begin(); at != kept_.end() && (walks_ != 0 || is_full());)
    at = at->use_count() == 1 && ((*at)->walk || is_full()) ? Forget(at) : std::next(at);
}

std::shared_ptr<WordCounts::Count> WordCounts::Open(const ScoredTerm& term) {
  if (const auto known = Find(term); known != kept_.end()) {
    kept_.splice(kept_.end(), kept_, known);
    return *known;
  }
  MakeRoom();
  const auto count = kept_.insert(kept_.end(), std::make_shared<Count>());
  (*count)->term = {nullptr, term.word, term.fingerprints};
  (*count)->rows.resize(partitions_);
  (*count)->walk = CandidatesFor(ConditionOf(*index_->definition(), term.word), index_);
  ++walks_;
  for (const Fingerprint fingerprint : term.fingerprints)
    by_fingerprint_[fingerprint].push_back(count);
  return *count;
}

bool WordCounts::Advance(const std::shared_ptr<Count>& count, uint64_t* work) {
  if (!count->walk) return true;
  batch_.rows.clear();
  const bool has_more = count->walk->Advance(&batch_);
  *work += std::exchange(batch_.work, 0) + batch_.rows.size() * 4 * kCompareWork;
  count->walked += batch_.rows.size();
  for (const IndexRow* row : batch_.rows) PrefetchWhole(row);
  for (const IndexRow* row : batch_.rows) {
    if (row->state == DocumentState::kIndexable) Apply(*row, true, count.get());
  }
  if (has_more) return false;
  count->walk.reset();
  count->counted = {};
  if (count == totals_) return true;
  --walks_;
  if (count->walked < kLeastKeptRows) Forget(Find(count->term));
  return true;
}

void WordCounts::Apply(const IndexRow& row, bool adds, Count* count) const {
  if (count->walk) {
    auto is_counted = count->counted[row.id / kIdsPerPage][row.id % kIdsPerPage];
    if (is_counted == adds) return;
    is_counted = adds;
  }
  const auto change = [adds](uint64_t* sum, uint64_t by) { *sum = adds ? *sum + by : *sum - by; };
  const uint32_t partition = row.position.slot * partitions_ / kSlotCount;
  change(&count->rows[partition], 1);
  if (!count->words.empty()) change(&count->words[partition], row.fingerprints.size());
}

uint64_t WordCounts::Change(const IndexRow& row, std::string_view cells, bool adds,
                            WorkMeter* meter) {
  Apply(row, adds, totals_.get());
  if (kept_.empty()) return 0;
  ++changes_;
  uint64_t work = row.fingerprints.size() * kCompareWork;
  auto fingerprint = row.fingerprints.begin();
  ForEachTextToken(*index_->definition(), cells, meter, [&](size_t field, const CellTokens& token) {
    const auto found = by_fingerprint_.find(*fingerprint++);
    if (found == by_fingerprint_.end()) return;
    for (const Kept::iterator kept : found->second) {
      Count* const count = kept->get();
      const QueryNode& word = count->term.word;
      if (count->last_change == changes_ || (word.field != field && word.field != kAnyField) ||
          !FitsToken(word, token, &work))
        continue;
      count->last_change = changes_;
      Apply(row, adds, count);
    }
  });
  return work;
}

ScoreCounting::ScoreCounting(SearchIndex* index, const SearchRequest& request, uint32_t partitions,
                             uint32_t level)
    : source_(index->CountWords(partitions)), terms_(ScoredTermsOf(request)) {
  if (!Has(level, Feature::kWholeRarity)) return;
  for (ScoredTerm& term : terms_) {
    term.word.field = WordCounts::kAnyField;
    if (!term.fingerprints.empty()) AddFingerprintsOfAllFields(*request.definition, &term);
  }
}

bool ScoreCounting::Step(uint64_t* work) {
  if (open_) {
    if (!source_->Advance(open_, work)) return false;
    *work += 4 * open_->rows.size();
    counts_.push_back(WithoutZeros(open_->rows));
    if (!open_->words.empty()) counts_.push_back(WithoutZeros(open_->words));
    open_.reset();
  }
  const size_t next = counts_.size() - kFirstTermCount;
  if (next == terms_.size()) return true;
  if (terms_[next].fingerprints.empty()) {
    counts_.emplace_back();
  } else if (next > 0 && !terms_[next - 1].fingerprints.empty() &&
             IsSameWord(terms_[next - 1].word, terms_[next].word)) {
    *work += counts_.back().size();
    counts_.push_back(counts_.back());
  } else {
    open_ = source_->Open(terms_[next]);
  }
  return false;
}

}  // namespace cartwheel
