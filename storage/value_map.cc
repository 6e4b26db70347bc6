#include "storage/value_map.h"

#include <algorithm>

namespace cartwheel {

void ValueMap::Append(const std::vector<uint32_t>& values) {
  values_.reserve(kFineLeavesPerSlot);
  values_.insert(values_.end(), values.begin(), values.end());
}

void ValueMap::ForgetFrom(uint32_t leaf) { values_.resize(std::min(leaf, counted())); }

std::optional<FineRun> ValueMap::NextRun(const Position& from, uint32_t gap) const {
  constexpr int kMostGaps = 64;
  uint32_t first = from.fine_leaf();
  while (!MayHoldValues(first)) ++first;
  if (first == kFineLeavesPerSlot) return std::nullopt;
  uint32_t end = first + 1;
  for (int gaps = 0; gaps < kMostGaps; ++gaps) {
    uint32_t further = std::min(end + gap, kFineLeavesPerSlot);
    while (further > end && !MayHoldValues(further - 1)) --further;
    if (further == end) break;
    end = further;
  }
  return FineRun{from.slot, first, end};
}

}  // namespace cartwheel
