// CacheTrust says whether a node of a cache may trust its own copies. CacheWatch sets it.
// cluster/cache/cache_watch.h defines the terms.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

class CacheTrust {
 public:
  // Whether this node has leases from half of the ring. It vouches for versions only while it does.
  bool HasLeases(int64_t now_us) const { return now_us < leases_until_us_; }
  void BeginLease(int64_t until_us) { leases_until_us_ = until_us; }
  void ExtendLease(int64_t until_us) { leases_until_us_ = std::max(leases_until_us_, until_us); }

  // Whether the writes that this node acknowledged before its restart have had time to reach the
  // other replicas.
  bool IsSettled(int64_t now_us) const { return now_us >= settled_us_; }
  void SettleAt(int64_t us) { settled_us_ = us; }

 private:
  int64_t leases_until_us_ = 0;
  int64_t settled_us_ = 0;
};

}  // namespace cartwheel
