// SeenIds: the ids of the published messages that this node has given to its subscribers. Each
// sender counts up from a random id, so a few ranges hold them all. Plain state.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>

namespace cartwheel {

class SeenIds {
 public:
  // Past this, the range that has not grown for the longest time is forgotten.
  static constexpr size_t kMostRanges = 1024;

  // Returns false if the id has come before.
  bool Add(uint64_t id) {
    const auto above = ranges_.upper_bound(id);
    Range* const below = above == ranges_.begin() ? nullptr : &std::prev(above)->second;
    if (below != nullptr && id <= below->last) return false;
    (below != nullptr && id == below->last + 1 ? *below : ranges_[id]) = Range{id, ++added_};
    if (ranges_.size() > kMostRanges) {
      const auto grown_at = [](const auto& entry) { return entry.second.grown_at; };
      ranges_.erase(std::ranges::min_element(ranges_, {}, grown_at));
    }
    return true;
  }

 private:
  struct Range {
    uint64_t last = 0;
    uint64_t grown_at = 0;  // a value of `added_`
  };

  std::map<uint64_t, Range> ranges_;  // by their first ids; no two overlap
  uint64_t added_ = 0;
};

}  // namespace cartwheel
