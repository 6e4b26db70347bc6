// PrefixTable finds the indexes that cover a key, in a time that hardly grows with their number.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace cartwheel::searching {

template <typename Index>
class PrefixTable {
 public:
  struct Row {
    uint32_t db = 0;
    std::string_view prefix;  // must outlive the table
    Index index = {};
  };

  PrefixTable() = default;
  explicit PrefixTable(std::vector<Row> rows) : rows_(std::move(rows)) {
    std::stable_sort(rows_.begin(), rows_.end(), IsBefore);
    parents_.reserve(rows_.size());
    for (const Row& row : rows_) parents_.push_back(LastCovering(parents_.size(), row));
  }

  // Visits an index once for each of its prefixes that the key has.
  template <typename Visit>
  void ForEachCovering(uint32_t db, std::string_view key, Visit visit) const {
    const Row sought{db, key};
    const size_t end = std::ranges::upper_bound(rows_, sought, IsBefore) - rows_.begin();
    for (size_t at = LastCovering(end, sought); at != 0; at = parents_[at - 1])
      visit(rows_[at - 1].index);
  }

 private:
  static bool IsBefore(const Row& a, const Row& b) {
    return std::tie(a.db, a.prefix) < std::tie(b.db, b.prefix);
  }

  // All that sorts between a prefix and a key has that prefix, too. So the key's prefixes are among
  // the row before it and that row's ancestors.
  size_t LastCovering(size_t at, const Row& key) const {
    while (at != 0 && !(rows_[at - 1].db == key.db && key.prefix.starts_with(rows_[at - 1].prefix)))
      at = parents_[at - 1];
    return at;
  }

  std::vector<Row> rows_;  // sorted
  // For each row, the last earlier one that covers its prefix. These count from 1, and 0 is none.
  std::vector<size_t> parents_;
};

}  // namespace cartwheel::searching
