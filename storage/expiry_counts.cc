#include "storage/expiry_counts.h"

#include <algorithm>
#include <numeric>

namespace cartwheel {

void ExpiryCounts::Add(uint32_t db, uint16_t slot, int64_t change) {
  std::vector<int32_t>& counts = counts_[db];
  counts.resize(kSlotCount);
  counts[slot] = static_cast<int32_t>(counts[slot] + change);
}

void ExpiryCounts::Add(const ExpiryChanges& changes) {
  for (const auto& [place, change] : changes) Add(place.first, place.second, change);
}

KeyCount ExpiryCounts::Count(const LeafTable& leaves, uint32_t db, uint16_t first,
                             uint16_t last) const {
  const uint64_t keys = leaves.CountOf(db, first, last);
  const auto found = counts_.find(db);
  if (keys == 0 || found == counts_.end()) return {keys, 0};
  const auto begin = found->second.begin();
  const int64_t sum = std::accumulate(begin + first, begin + last + 1, int64_t{0});
  return {keys, std::min(static_cast<uint64_t>(std::max<int64_t>(sum, 0)), keys)};
}

}  // namespace cartwheel
