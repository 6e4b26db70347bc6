// CacheStanding says how far a node of a cache may trust its own copies. CacheWatch sets it
// (cluster/cache/cache_watch.h). See docs/decisions/0023-a-cache.md.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

class CacheStanding {
 public:
  // Whether this node holds leases of its peers. It vouches for versions only while it does.
  bool IsInformed(int64_t now_us) const { return now_us < informed_until_us_; }
  void BeginLease(int64_t until_us) { informed_until_us_ = until_us; }
  void ExtendLease(int64_t until_us) {
    informed_until_us_ = std::max(informed_until_us_, until_us);
  }

  // Whether all writes that an earlier run has acknowledged have arrived.
  bool IsSettled(int64_t now_us) const { return now_us >= settled_us_; }
  void SettleAt(int64_t us) { settled_us_ = us; }

 private:
  int64_t informed_until_us_ = 0;
  int64_t settled_us_ = 0;
};

}  // namespace cartwheel
