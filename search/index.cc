#include "search/index.h"

#include <algorithm>
#include <span>

#include "base/allocated.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/prefetch.h"
#include "base/work_meter.h"
#include "search/cells.h"
#include "search/coarse_vector.h"
#include "search/language.h"
#include "search/word_counts.h"

namespace cartwheel {
namespace {

constexpr uint64_t kRowWork = 600;
constexpr uint64_t kPostingWork = 100;
constexpr uint64_t kTreeWork = 600;
constexpr size_t kMostFailedKeyBytes = 1024;

uint32_t TermHash(size_t field, bool is_stem, std::string_view word) {
  return static_cast<uint32_t>(Hash64(word, 2 * field + (is_stem ? 1 : 0)));
}

size_t TermBytes(const IndexTerm& term) {
  return AllocatedFor(sizeof(term)) + AllocatedBy(term.word);
}

}  // namespace

SearchIndex::SearchIndex(SharedDefinition definition)
    : definition_(std::move(definition)), unsorted_(definition_->fields.size()) {
  for (const IndexField& field : definition_->fields)
    token_fields_ += HasTokens(field.type) && !field.no_index ? 1 : 0;
  // An array begins with its length.
  row_bytes_ = AllocatedFor(sizeof(IndexRow)) +
               AllocatedFor(sizeof(size_t) + token_fields_ * sizeof(std::vector<Posting>));
  constexpr size_t kEmptyDequeBytes = 608;
  bytes_ = sizeof(*this) + AllocatedBy(unsorted_) + (4 + unsorted_.size()) * kEmptyDequeBytes;
}

size_t SearchIndex::bytes() const {
  const size_t pointers = rows_.size() + by_position_.bucket_count() + terms_.bucket_count() +
                          counts_.terms - words_.size() + noted_.capacity();
  const size_t in_trees =
      (codes_.size() + expiries_.size()) * sizeof(CodeEntry) + words_.size() * sizeof(WordEntry);
  // Entries fill about two thirds of a B-tree.
  return bytes_ + pointers * sizeof(void*) + free_ids_.size() * sizeof(uint32_t) +
         in_trees * 3 / 2 + definition_->language->cache_bytes() +
         (word_counts_ ? word_counts_->bytes() : 0);
}

SearchIndex::~SearchIndex() {
  Dismantle(UINT64_MAX);
  CHECK(counts_.documents == 0 && counts_.failed == 0 && counts_.records == 0);
  CHECK(counts_.terms == 0 && words_.empty() && codes_.empty() && expiries_.empty());
}

void SearchIndex::GiveUp(std::unique_ptr<LongWork> put) {
  put->GiveUp();
  given_up_ = std::move(put);
}

bool SearchIndex::Dismantle(uint64_t budget) {
  for (uint64_t work = 0; given_up_; work += LongWork::kStepWork) {
    if (work > budget) return false;
    if (given_up_->Step()) given_up_.reset();
  }
  CHECK(!is_changing());
  is_dismantled_ = true;
  word_counts_.reset();
  while (!watchers_.empty()) (*watchers_.back())(nullptr);
  for (work_ = 0; !rows_.empty() && work_ <= budget; work_ += kCompareWork) {
    if (rows_.back() && !ShedPostings(rows_.back().get(), budget)) break;
    if (rows_.back()) Remove(rows_.back().get());
    rows_.pop_back();
    free_ids_.pop_back();
  }
  return rows_.empty();
}

bool SearchIndex::ShedPostings(IndexRow* row, uint64_t budget) {
  for (std::vector<Posting>& postings : std::span(row->postings.get(), token_fields_)) {
    for (; !postings.empty(); postings.pop_back(), --counts_.records) {
      if (work_ > budget) return false;
      Unlink(&postings.back());
    }
  }
  return true;
}

void SearchIndex::Spend(uint64_t work) {
  work_ += work;
  cartwheel::Spend(meter_, work);
}

// --- rows

IndexRow* SearchIndex::FindRow(const Position& position) const {
  return by_position_.Find(HashPosition()(position),
                           [&](const IndexRow& row) { return row.position == position; });
}

std::optional<IndexedKey> SearchIndex::Find(const Position& position) const {
  const IndexRow* const row = FindRow(position);
  return row == nullptr ? std::nullopt : std::optional(row->indexed());
}

std::optional<IndexedKey> SearchIndex::FirstToExpire() const {
  if (expiries_.empty()) return std::nullopt;
  return RowAt(static_cast<uint32_t>(*expiries_.begin()))->indexed();
}

IndexRow* SearchIndex::AddRow(const Position& position) {
  if (free_ids_.empty()) {
    CHECK(rows_.size() < UINT32_MAX);
    free_ids_.push_back(rows_.size());
    rows_.emplace_back();
  }
  const uint32_t id = free_ids_.back();
  free_ids_.pop_back();
  rows_[id] = std::make_unique<IndexRow>();
  IndexRow* const row = RowAt(id);
  row->id = id;
  row->born = rows_made_++;
  row->position = position;
  row->hash = HashPosition()(position);
  row->postings = std::make_unique<std::vector<Posting>[]>(token_fields_);
  by_position_.Add(row);
  bytes_ += row_bytes_;
  return row;
}

bool SearchIndex::IsLongPut(const Position& position, const SearchDocument& document) const {
  const IndexRow* const row = FindRow(position);
  return (row != nullptr && AreLongCells(*definition_, row->cells())) ||
         (document.state == DocumentState::kIndexable &&
          (!document.long_texts.empty() || AreLongCells(*definition_, document.cells)));
}

uint64_t SearchIndex::Put(const Position& position, std::string_view key,
                          const SearchDocument& document, WorkMeter* meter) {
  CHECK(!is_dismantled_ && !is_changing() && !is_held());
  CHECK(document.state != DocumentState::kInterrupted);
  work_ = 0;
  meter_ = meter;
  Write(position, key, document);
  meter_ = nullptr;
  return work_;
}

void SearchIndex::Write(const Position& position, std::string_view key,
                        const SearchDocument& document) {
  IndexRow* row = FindRow(position);
  if (document.state == DocumentState::kAbsent && document.until_ms == 0) return Remove(row);
  if (row == nullptr) row = AddRow(position);
  PrefetchWhole(row);
  PrefetchRange(row->data.data(),
                row->data.data() + std::min(row->data.size(), 4 * kCacheLineBytes));
  for (size_t i = 0; i < token_fields_; ++i) PrefetchLine(row->postings[i].data());
  const bool is_cut = document.state == DocumentState::kIndexable && !document.failure.empty();
  counts_.failed += is_cut - std::exchange(row->is_cut, is_cut);
  if (document.state == DocumentState::kFailed || is_cut) {
    counts_.last_failure = document.failure;
    counts_.last_failed_key = key.substr(0, kMostFailedKeyBytes);
  }
  const auto cells =
      document.state == DocumentState::kIndexable ? document.cells : std::string_view();
  Change(row, document.state, document.until_ms, cells);
  if (cells == row->cells() && key == row->key()) return;
  for (const Watcher* watcher : watchers_) (*watcher)(row);
  const size_t size = key.size() + cells.size();
  if (size > row->data.capacity() || size < row->data.capacity() / 2) {
    bytes_ -= AllocatedBy(row->data);
    std::string().swap(row->data);
    row->data.reserve(size | 15);
    bytes_ += AllocatedBy(row->data);
  }
  row->key_bytes = row->data.assign(key).size();
  AppendMetered(meter_, cells, &row->data);
  bytes_ -= AllocatedBy(row->coarse);
  CoarseCellsOf(*definition_, cells).swap(row->coarse);
  bytes_ += AllocatedBy(row->coarse);
  work_ += 4 * row->coarse.size();
}

void SearchIndex::Remove(IndexRow* row) {
  if (row == nullptr) return Spend(kPostingWork);
  counts_.failed -= row->is_cut ? 1 : 0;
  Change(row, DocumentState::kAbsent, 0, {});
  bytes_ -= row_bytes_ + AllocatedBy(row->data) + AllocatedBy(row->coarse);
  by_position_.Remove(row);
  free_ids_.push_back(row->id);
  rows_[row->id].reset();
}

// Changes all but the row's data.
void SearchIndex::Change(IndexRow* row, DocumentState state, int64_t until_ms,
                         std::string_view cells) {
  work_ += kRowWork + cells.size() + row->data.size() / 4;
  counts_.documents +=
      (state == DocumentState::kIndexable) - (row->state == DocumentState::kIndexable);
  counts_.failed += (state == DocumentState::kFailed) - (row->state == DocumentState::kFailed);
  ChangeText(row, state, cells);
  row->state = state;
  if (until_ms != row->until_ms) {
    expiries_.erase(EntryOf(0, row->until_ms, row->id));
    if (until_ms != 0) expiries_.insert(EntryOf(0, until_ms, row->id));
    work_ += kTreeWork;
  }
  row->until_ms = until_ms;
  // The old and the new terms of a long row must not need memory at the same time.
  if (is_changing()) ChangeFields(row, cells, true);
  ChangeFields(row, cells, false);
  if (!definition_->indexes_missing) return;
  const std::string_view old = MissingFieldsOf(*definition_, row->cells());
  const std::string_view missing = MissingFieldsOf(*definition_, cells);
  if (old != missing) ChangeCodes(kListOfMissing, row->id, old, missing);
}

void SearchIndex::ChangeFields(IndexRow* row, std::string_view cells, bool only_unlinks) {
  std::vector<Posting>* postings = row->postings.get();
  for (size_t i = 0; i < definition_->fields.size(); ++i) {
    const IndexField& field = definition_->fields[i];
    if (field.no_index || field.type == FieldType::kVector) continue;
    const std::string_view old = CellOf(*definition_, row->cells(), i).values;
    const std::string_view values = CellOf(*definition_, cells, i).values;
    if (HasTokens(field.type)) {
      if (old != values) ChangeTerms(i, row, only_unlinks ? "" : values, postings);
      ++postings;
    } else if (old != values && !only_unlinks) {
      ChangeCodes(i, row->id, old, values);
    }
  }
}

// Follows the row in all that only scores need.
void SearchIndex::ChangeText(IndexRow* row, DocumentState state, std::string_view cells) {
  bool differs = state != row->state;
  for (size_t i = 0; i < definition_->fields.size() && !differs; ++i) {
    differs = definition_->fields[i].type == FieldType::kText &&
              CellOf(*definition_, row->cells(), i).values != CellOf(*definition_, cells, i).values;
  }
  if (!differs) return;
  if (word_counts_ && row->state == DocumentState::kIndexable)
    work_ += word_counts_->Change(*row, row->cells(), false, meter_);
  bytes_ -= AllocatedBy(row->fingerprints);
  ReadFingerprints(*definition_, cells, meter_, &row->fingerprints);
  bytes_ += AllocatedBy(row->fingerprints);
  work_ += row->fingerprints.size() * kCompareWork;
  if (word_counts_ && state == DocumentState::kIndexable)
    work_ += word_counts_->Change(*row, cells, true, meter_);
}

WordCounts* SearchIndex::CountWords(uint32_t partitions) {
  if (!word_counts_) word_counts_ = std::make_unique<WordCounts>(this, partitions);
  return word_counts_.get();
}

void SearchIndex::ChangeCodes(size_t field, uint32_t id, std::string_view old,
                              std::string_view values) {
  for (size_t at = 0; at < old.size(); at += sizeof(uint64_t), Spend(kTreeWork))
    counts_.records -= codes_.erase(EntryOf(field, GetFixed64(&old[at]), id));
  for (size_t at = 0; at < values.size(); at += sizeof(uint64_t), Spend(kTreeWork))
    counts_.records += codes_.insert(EntryOf(field, GetFixed64(&values[at]), id)).second ? 1 : 0;
}

// --- terms

SearchIndex::WordEntry SearchIndex::EntryOf(size_t field, std::string_view word) {
  char head[sizeof(uint64_t)] = {static_cast<char>(field)};
  word.copy(head + 1, sizeof(head) - 1);
  return {__builtin_bswap64(GetFixed64(head)), word};
}

void SearchIndex::AddWord(IndexTerm* term) {
  ++counts_.terms;
  UnsortedWords& unsorted = unsorted_[term->field];
  term->unsorted_at = unsorted.terms.size();
  unsorted.terms.push_back(term);
  if (unsorted.is_closed) SortOneWord(term->field);
}

bool SearchIndex::SortOneWord(size_t field) {
  unsorted_[field].is_closed = true;
  auto& terms = unsorted_[field].terms;
  if (terms.empty()) return false;
  words_.insert(EntryOf(field, terms.back()->word));
  terms.back()->unsorted_at = IndexTerm::kSorted;
  terms.pop_back();
  return true;
}

void SearchIndex::RemoveWord(IndexTerm* term) {
  --counts_.terms;
  if (term->unsorted_at == IndexTerm::kSorted) {
    words_.erase(EntryOf(term->field, term->word));
    return;
  }
  auto& terms = unsorted_[term->field].terms;
  terms.back()->unsorted_at = term->unsorted_at;
  terms[term->unsorted_at] = terms.back();
  terms.pop_back();
}

std::optional<std::string_view> SearchIndex::WordFrom(size_t field, std::string_view from) const {
  const auto found = words_.lower_bound(EntryOf(field, from));
  if (found == words_.end() || found->first >> 56 != field) return std::nullopt;
  return found->second;
}

IndexTerm* SearchIndex::FindTerm(size_t field, bool is_stem, std::string_view word) const {
  return terms_.Find(TermHash(field, is_stem, word), [&](const IndexTerm& term) {
    return term.field == field && term.is_stem == is_stem && term.word == word;
  });
}

void SearchIndex::NoteTerm(size_t field, bool is_stem, std::string_view word) {
  IndexTerm* term = FindTerm(field, is_stem, word);
  const bool is_new = term == nullptr;
  if (is_new) {
    // Its list owns it.
    term = new IndexTerm{{},
                         nullptr,
                         TermHash(field, is_stem, word),
                         static_cast<uint8_t>(field),
                         is_stem,
                         false,
                         std::string(word)};
    term->previous = term->next = term;
    terms_.Add(term);
    if (!is_stem) AddWord(term);
    bytes_ += TermBytes(*term);
  }
  PrefetchLine(term->next);
  if (!std::exchange(term->is_noted, true)) noted_.push_back(term);
  Spend(kPostingWork + (is_new ? 2 * kTreeWork : 0));
}

void SearchIndex::ChangeTerms(size_t field, const IndexRow* row, std::string_view values,
                              std::vector<Posting>* postings) {
  constexpr size_t kMostPrefetched = 256;
  for (const Posting& old :
       std::span(*postings).first(std::min(postings->size(), kMostPrefetched))) {
    PrefetchLine(old.previous);
    PrefetchLine(old.next);
  }
  noted_.clear();
  for (CellTokens token(values, meter_); token.Next();) {
    NoteTerm(field, false, token.word);
    if (!token.stem.empty()) NoteTerm(field, true, token.stem);
  }
  for (Posting& old : *postings) {
    Unlink(&old);
    cartwheel::Spend(meter_, kTreeWork);
  }
  counts_.records += noted_.size() - postings->size();
  if (noted_.size() > postings->capacity() || 2 * noted_.size() < postings->capacity()) {
    bytes_ -= AllocatedBy(*postings);
    *postings = std::vector<Posting>();
    postings->reserve(noted_.size());
    bytes_ += AllocatedBy(*postings);
  }
  postings->clear();
  // At the front of its list, a new posting cannot prolong a running search.
  for (IndexTerm* const term : noted_) {
    postings->emplace_back(Posting{.row = row}).LinkBehind(term);
    term->is_noted = false;
    cartwheel::Spend(meter_, kPostingWork);
  }
}

void SearchIndex::Unlink(Posting* posting) {
  work_ += kPostingWork;
  posting->previous->next = posting->next;
  posting->next->previous = posting->previous;
  if (posting->previous != posting->next) return;
  auto* const term = static_cast<IndexTerm*>(posting->next);
  CHECK(term->row == nullptr);
  if (term->is_noted) return;
  if (!term->is_stem) RemoveWord(term);
  terms_.Remove(term);
  bytes_ -= TermBytes(*term);
  work_ += 2 * kTreeWork;
  delete term;
}

}  // namespace cartwheel
