// Births: the source of the actors' births (docs/internals/versions.md). A node never uses a
// birth twice, whatever its clock and disk do. Births stay below a bound that is already durable,
// and a start begins above the last bound. A directory that was restored from a copy has an old
// bound. So every start also leaps ahead by a random distance.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "cluster/api/hybrid_clock.h"

namespace cartwheel {

class Births {
 public:
  static constexpr int64_t kReserveMs = 600'000;
  // If two starts from one bound use a million births each, they overlap twice in a million times.
  // One start a minute uses up the 64 bits in sixty years.
  static constexpr uint64_t kMaxLeap = uint64_t{1} << 40;

  // `durable_bound` is the bound that was last made durable, or 0 at the first start. `leap` is
  // random, below kMaxLeap. The new bound() must be durable before Next is called.
  Births(uint64_t durable_bound, int64_t wall_ms, uint64_t leap = 0)
      : era_(std::max(durable_bound, HybridClock::FromWall(wall_ms)) + 1 + leap),
        least_mark_(era_),
        last_(era_),
        bound_(era_ + HybridClock::FromWall(kReserveMs)) {
    CHECK(era_ > durable_bound && bound_ > era_);
  }

  uint64_t era() const { return era_; }
  // The node does not continue counting under marks from before this start, or before Renew.
  bool MayCountUnder(uint64_t mark) const { return mark >= least_mark_; }
  // Peers may have dots of this node that its own copies lack.
  void Renew() { least_mark_ = last_ + 1; }
  uint64_t last() const { return last_; }
  uint64_t bound() const { return bound_; }

  // If the clock has jumped near the bound or past it, births follow it only after Extend. The rest
  // of the reserve is for the births of this step.
  uint64_t Next(int64_t wall_ms) {
    const uint64_t wall = HybridClock::FromWall(wall_ms);
    const bool near = wall + HybridClock::FromWall(kReserveMs / 4) >= bound_;
    last_ = std::max(last_ + 1, near ? 0 : wall);
    CHECK(last_ < bound_);
    return last_;
  }

  // Whether half of the reserve is gone. The caller must then Extend, and make the bound durable.
  bool NeedsMore(int64_t wall_ms) const {
    return std::max(last_, HybridClock::FromWall(wall_ms)) + HybridClock::FromWall(kReserveMs / 2) >
           bound_;
  }
  void Extend(int64_t wall_ms) {
    bound_ = std::max(bound_, std::max(last_, HybridClock::FromWall(wall_ms)) +
                                  HybridClock::FromWall(kReserveMs));
  }

 private:
  uint64_t era_;
  uint64_t least_mark_;
  uint64_t last_;
  uint64_t bound_;
};

}  // namespace cartwheel
