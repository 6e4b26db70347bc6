// HintIndex counts this node's hints by target node and slot, and adds up their bytes. The hints
// themselves are records in the engine (storage/position.h, HintPosition). Code that stores or
// drops a hint must report it here. Dynamo, section 4.6.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <map>

#include "cluster/api/types.h"
#include "storage/position.h"

namespace cartwheel {

class HintIndex {
 public:
  struct Target {
    uint64_t records = 0;
    absl::btree_map<uint16_t, uint32_t> slots;  // hints by slot; no entry is 0
  };

  // The record at the hint's position has changed its size. A size of 0 means no record. An open
  // record cannot tell the size under which it was counted, so the index remembers that.
  void Replace(const Position& hint, size_t bytes_before, size_t bytes_after, bool may_open) {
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

  const std::map<NodeId, Target>& targets() const { return targets_; }
  uint64_t records() const { return records_; }
  uint64_t bytes() const { return bytes_; }
  bool AnyIn(uint16_t slot) const {
    for (const auto& [node, target] : targets_) {
      if (target.slots.contains(slot)) return true;
    }
    return false;
  }

 private:
  std::map<NodeId, Target> targets_;
  absl::btree_map<Position, size_t> counted_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace cartwheel
