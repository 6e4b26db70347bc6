// ValueMap: how many records hold a value, in each fine leaf of one slot (storage/leaf_table.h).
// A listing uses it to leap over deleted keys. It is only in memory. So after a start no leaf is
// counted, and each may hold values. The leaves are then counted in their order. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/position.h"

namespace cartwheel {

// The fine leaves of a slot from `first` to before `end`.
struct FineRun {
  uint16_t slot = 0;
  uint32_t first = 0;
  uint32_t end = 0;

  Position first_position() const { return {slot, uint64_t{first} << 48, 0}; }
  Position last_position() const { return {slot, (uint64_t{end} << 48) - 1, UINT64_MAX}; }
  bool operator==(const FineRun&) const = default;
};

class ValueMap {
 public:
  // The leaves below this one are counted.
  uint32_t counted() const { return static_cast<uint32_t>(values_.size()); }
  // Takes the counts of the next leaves.
  void Append(const std::vector<uint32_t>& values);
  // The leaves from this one on must be counted again.
  void ForgetFrom(uint32_t leaf);

  // A record of the leaf has gained or lost its value.
  void Note(uint32_t leaf, bool has_value) {
    if (leaf < values_.size()) values_[leaf] += has_value ? 1 : UINT32_MAX;
  }

  // The first run of leaves from `from` on that may hold values. It bridges gaps below `gap`
  // leaves, and ends after a bounded number of them.
  std::optional<FineRun> NextRun(const Position& from, uint32_t gap) const;

 private:
  bool MayHoldValues(uint32_t leaf) const { return leaf >= values_.size() || values_[leaf] != 0; }

  std::vector<uint32_t> values_;
};

}  // namespace cartwheel
