#include "cluster/replica/hint_index.h"

namespace cartwheel {

void HintIndex::Replace(const Position& hint, size_t bytes_before, size_t bytes_after,
                        bool may_open) {
  if (const auto counted = counted_.extract(hint)) bytes_before = counted.mapped();
  if (may_open) counted_.emplace(hint, bytes_after);
  bytes_ += bytes_after - bytes_before;
  if ((bytes_before == 0) == (bytes_after == 0)) return;
  const auto slot = static_cast<uint16_t>(hint.slot - kSlotCount);
  Target& target = targets_[hint.high];
  uint32_t& count = target.slots[slot];
  if (bytes_after != 0) {
    ++records_;
    ++target.records;
    ++count;
    return;
  }
  --records_;
  if (--count == 0) target.slots.erase(slot);
  if (--target.records == 0) targets_.erase(hint.high);
}

bool HintIndex::AnyIn(uint16_t slot) const {
  for (const auto& [node, target] : targets_) {
    if (target.slots.contains(slot)) return true;
  }
  return false;
}

}  // namespace cartwheel
