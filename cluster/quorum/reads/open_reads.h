// OpenReads counts the quorum reads of each key that this node has under way, in a ring with read
// leases. Such a read may show a version that this node lacks until the read ends. So a read under
// a lease waits for it, or one client could see the new version and then the old.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <utility>

#include "storage/position.h"

namespace cartwheel {

class OpenReads {
 public:
  struct Counts {
    uint32_t asking = 0;
    uint32_t waiting = 0;
  };

  Counts Of(const Position& position) const {
    if (by_key_.empty()) return {};
    const auto found = by_key_.find(position.low);
    return found != by_key_.end() ? found->second : Counts();
  }
  void AddAsking(const Position& position) { ++by_key_[position.low].asking; }
  void AddWaiting(const Position& position) { ++by_key_[position.low].waiting; }
  void EndAsking(const Position& position) { End(position, &Counts::asking); }
  void EndWaiting(const Position& position) { End(position, &Counts::waiting); }
  // Whether some reads have had nothing more to wait for, since the last call.
  bool TakeFreed() { return std::exchange(has_freed_, false); }

 private:
  void End(const Position& position, uint32_t Counts::*count) {
    const auto found = by_key_.find(position.low);
    Counts& counts = found->second;
    --(counts.*count);
    if (counts.asking != 0) return;
    has_freed_ = has_freed_ || counts.waiting != 0;
    if (counts.waiting == 0) by_key_.erase(found);
  }

  absl::flat_hash_map<uint64_t, Counts> by_key_;
  bool has_freed_ = false;
};

}  // namespace cartwheel
