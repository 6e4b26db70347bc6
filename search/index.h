// SearchIndex: the documents of one definition in memory, and lists that lead to them. It reads no
// store and no clock. Work is in the units of base/work_meter.h. Use it on the definition's thread.
//
// Invariants: a row is in the list of each term, and has each code, that its indexed cells hold.
// It is in no other list. A term exists exactly while its list has a posting or a bookmark.
//
// A long row takes several steps to change or to judge. While one changes, the invariants do not
// hold, so no search may take a step. While a search judges one, no row may change.
#pragma once

#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/document.h"
#include "search/linear_table.h"
#include "search/long_work.h"
#include "search/scores.h"
#include "storage/position.h"

namespace cartwheel {

// The view lasts until the index changes.
struct IndexedKey {
  Position position;
  std::string_view key;
  int64_t until_ms = 0;
};

struct IndexCounts {
  uint64_t documents = 0;
  uint64_t failed = 0;   // keys whose present value cannot be indexed, or only in part
  uint64_t terms = 0;    // different words and tags
  uint64_t records = 0;  // entries in the lists of terms, numbers and places
  std::string last_failure;
  std::string last_failed_key;
};

struct IndexRow;
class WordCounts;

// A link in a term's circular list. The term itself has no row, and neither has a search's
// bookmark.
struct Posting {
  Posting* previous = nullptr;
  Posting* next = nullptr;
  const IndexRow* row = nullptr;

  void LinkBehind(Posting* other) {
    previous = other;
    next = other->next;
    previous->next = next->previous = this;
  }
};

struct IndexTerm : Posting {
  static constexpr uint32_t kSorted = UINT32_MAX;

  IndexTerm* next_in_bucket = nullptr;
  uint32_t hash = 0;
  uint8_t field = 0;
  bool is_stem = false;
  bool is_noted = false;  // only while a cell is being linked
  std::string word;
  uint32_t unsorted_at = kSorted;  // its index in UnsortedWords
};

struct IndexRow {
  std::string data;   // the key, and then the cells if the document is indexable
  uint64_t born = 0;  // how many rows were made before it
  uint32_t id = 0;    // a later row may get it again
  uint32_t key_bytes = 0;
  uint32_t hash = 0;
  DocumentState state = DocumentState::kAbsent;
  bool is_cut = false;  // indexable, but some values are left out
  IndexRow* next_in_bucket = nullptr;
  Position position;
  int64_t until_ms = 0;
  std::unique_ptr<std::vector<Posting>[]> postings;  // for each field with tokens
  std::string coarse;                                // CoarseCellsOf its cells
  std::vector<Fingerprint> fingerprints;             // of the words in its cells

  std::string_view key() const { return {data.data(), key_bytes}; }
  std::string_view cells() const { return std::string_view(data).substr(key_bytes); }
  IndexedKey indexed() const { return {position, key(), until_ms}; }
};

class SearchIndex {
 public:
  // A field, a code and a row's id, in one number that orders by these.
  using CodeEntry = unsigned __int128;
  static CodeEntry EntryOf(size_t field, uint64_t code, uint32_t id) {
    return CodeEntry{field} << 96 | CodeEntry{code} << 32 | id;
  }
  // A linear search loads the cache lines of a node together.
  struct CodeOrder : std::less<CodeEntry> {
    using absl_btree_prefer_linear_node_search = std::true_type;
  };
  using Codes = absl::btree_set<CodeEntry, CodeOrder>;
  using Watcher = std::function<void(const IndexRow*)>;

  explicit SearchIndex(SharedDefinition definition);
  SearchIndex(const SearchIndex&) = delete;
  // Frees all at once. Call Dismantle first if the index may be large.
  ~SearchIndex();

  // Adds or replaces the key's row. An absent document removes it, unless an expiry may uncover
  // one. No search finds such a row, or that of a failed document. The document must not be
  // interrupted, and the key must be no view of a row. Returns its work. It pauses if the meter
  // does. If that is stopped, the index can only be dismantled.
  uint64_t Put(const Position& position, std::string_view key, const SearchDocument& document,
               WorkMeter* meter = nullptr);
  // Whether that Put should have the meter of a LongWork.
  bool IsLongPut(const Position& position, const SearchDocument& document) const;
  bool is_changing() const { return meter_ != nullptr; }
  bool is_held() const { return holders_ != 0; }

  std::optional<IndexedKey> Find(const Position& position) const;
  // The row with the earliest `until_ms`, if any has one.
  std::optional<IndexedKey> FirstToExpire() const;
  // Frees a part, and returns true once little is left. From the first call on, only bytes() and
  // Dismantle may be called, and no search may take a step.
  bool Dismantle(uint64_t budget);
  // Gives up the work of a long Put, which Dismantle then ends first. It must own all but the
  // index.
  void GiveUp(std::unique_ptr<LongWork> put);

  const SharedDefinition& definition() const { return definition_; }
  const IndexCounts& counts() const { return counts_; }
  size_t bytes() const;

  // --- for searches

  // nullptr if the id is free.
  IndexRow* RowAt(uint32_t id) const { return rows_[id].get(); }
  size_t id_count() const { return rows_.size(); }
  uint64_t rows_made() const { return rows_made_; }
  const Codes& codes() const { return codes_; }

  IndexTerm* FindTerm(size_t field, bool is_stem, std::string_view word) const;
  // Only patterns need a field's words in order, so a field sorts none before the first call.
  // Sorts one of the earlier words. Returns false if none is left.
  bool SortOneWord(size_t field);
  // The field's first sorted word that is not below `from`.
  std::optional<std::string_view> WordFrom(size_t field, std::string_view from) const;
  // Frees the term with its last link.
  void Unlink(Posting* posting);

  // Only scores need these counts, so the index keeps none before the first call. Each call must
  // name the same number of partitions.
  WordCounts* CountWords(uint32_t partitions);

  // Around the judgement of a long row.
  void Hold() { ++holders_; }
  void Release() { --holders_; }

  // A watcher hears of each row whose cells change. It hears nullptr when the index ends, and
  // must then unlink its bookmarks and unwatch.
  void Watch(const Watcher* watcher) { watchers_.push_back(watcher); }
  void Unwatch(const Watcher* watcher) { std::erase(watchers_, watcher); }

 private:
  // The number has the field and the word's first bytes, so most comparisons touch no term.
  using WordEntry = std::pair<uint64_t, std::string_view>;
  static WordEntry EntryOf(size_t field, std::string_view word);

  struct UnsortedWords {
    std::deque<IndexTerm*> terms;
    bool is_closed = false;  // new words are sorted at once
  };

  void AddWord(IndexTerm* term);
  void RemoveWord(IndexTerm* term);
  IndexRow* FindRow(const Position& position) const;
  void Write(const Position& position, std::string_view key, const SearchDocument& document);
  void Remove(IndexRow* row);
  // Returns false if the work has passed the budget before the row's last posting.
  bool ShedPostings(IndexRow* row, uint64_t budget);
  // Counts the work, and may pause.
  void Spend(uint64_t work);
  IndexRow* AddRow(const Position& position);
  void Change(IndexRow* row, DocumentState state, int64_t until_ms, std::string_view cells);
  void ChangeFields(IndexRow* row, std::string_view cells, bool only_unlinks);
  void ChangeText(IndexRow* row, DocumentState state, std::string_view cells);
  void ChangeCodes(size_t field, uint32_t id, std::string_view old, std::string_view values);
  void ChangeTerms(size_t field, const IndexRow* row, std::string_view values,
                   std::vector<Posting>* postings);
  void NoteTerm(size_t field, bool is_stem, std::string_view word);

  const SharedDefinition definition_;
  size_t token_fields_ = 0;
  size_t row_bytes_ = 0;                        // of a row without its data and postings
  size_t bytes_ = 0;                            // without the entries of the tables
  std::deque<std::unique_ptr<IndexRow>> rows_;  // by id
  std::deque<uint32_t> free_ids_;
  LinearTable<IndexRow> by_position_;
  LinearTable<IndexTerm> terms_;
  absl::btree_set<WordEntry> words_;
  std::vector<UnsortedWords> unsorted_;  // by field; a word is either here or in `words_`
  Codes codes_;
  Codes expiries_;  // the code is `until_ms`
  std::vector<IndexTerm*> noted_;
  std::vector<const Watcher*> watchers_;
  IndexCounts counts_;
  std::unique_ptr<WordCounts> word_counts_;
  uint64_t rows_made_ = 0;
  uint64_t work_ = 0;           // of the present change
  WorkMeter* meter_ = nullptr;  // likewise, if it is long
  size_t holders_ = 0;
  std::unique_ptr<LongWork> given_up_;
  bool is_dismantled_ = false;
};

}  // namespace cartwheel
