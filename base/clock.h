// The core gets the time as an argument. Only its driver, the uv loop or the simulator, reads
// clocks.
#pragma once

#include <cstdint>

namespace cartwheel {

struct Now {
  int64_t mono_us = 0;  // monotonic microseconds: deadlines and durations
  int64_t wall_ms = 0;  // milliseconds since 1970: expiry and the hybrid clock
  // wall_ms minus this machine's wall clock (cluster/shared/ring_clock.h).
  int64_t correction_ms = 0;

  int64_t mono_ms() const { return mono_us / 1000; }
  int64_t own_wall_ms() const { return wall_ms - correction_ms; }
};

// std::min of a list would first store all times in an array.
template <typename... Times>
[[gnu::always_inline]] constexpr int64_t Earliest(int64_t first, Times... others) {
  ((first = others < first ? others : first), ...);
  return first;
}

}  // namespace cartwheel
