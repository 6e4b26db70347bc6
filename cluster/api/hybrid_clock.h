// HybridClock: hybrid logical time (Kulkarni et al. 2014) in 64 bits: milliseconds << 16 | logical.
// It stays near the wall clock, and is later than every time it has observed. It goes back only if
// the wall clock was wrong.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

class HybridClock {
 public:
  static constexpr int kLogicalBits = 16;
  static uint64_t FromWall(int64_t wall_ms) {
    return static_cast<uint64_t>(wall_ms) << kLogicalBits;
  }
  static int64_t ToWall(uint64_t time) { return static_cast<int64_t>(time >> kLogicalBits); }

  // A new time, later than all before.
  uint64_t Tick(int64_t wall_ms) {
    last_ = std::max(last_ + 1, FromWall(wall_ms));
    return last_;
  }
  // A time later than `floor` as well.
  uint64_t TickAbove(uint64_t floor, int64_t wall_ms) {
    last_ = std::max(last_, floor);
    return Tick(wall_ms);
  }
  // Advances to a peer's time. If that is over max_skew_ms ahead of the wall clock, returns false
  // instead.
  bool Observe(uint64_t time, int64_t wall_ms, int64_t max_skew_ms) {
    if (time <= last_) return true;
    if (ToWall(time) > wall_ms + max_skew_ms) return false;
    last_ = time;
    return true;
  }
  // Goes back after the wall clock was far ahead. The next time is still later than `floor`.
  void Return(uint64_t floor, int64_t wall_ms) { last_ = std::max(floor, FromWall(wall_ms)); }
  uint64_t last() const { return last_; }

 private:
  uint64_t last_ = 0;
};

}  // namespace cartwheel
