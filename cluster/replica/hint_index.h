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
  void Replace(const Position& hint, size_t bytes_before, size_t bytes_after, bool may_open);

  const std::map<NodeId, Target>& targets() const { return targets_; }
  uint64_t records() const { return records_; }
  uint64_t bytes() const { return bytes_; }
  bool AnyIn(uint16_t slot) const;

 private:
  std::map<NodeId, Target> targets_;
  absl::btree_map<Position, size_t> counted_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace cartwheel
