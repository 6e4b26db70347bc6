// The core gets the time as an argument. Only its driver, the uv loop or the simulator, reads
// clocks.
#pragma once

#include <cstdint>

namespace cartwheel {

struct Now {
  int64_t mono_us = 0;  // monotonic microseconds: deadlines and durations
  int64_t wall_ms = 0;  // milliseconds since 1970: expiry and the hybrid clock
  // wall_ms minus this machine's wall clock (cluster/context/ring_clock.h).
  int64_t correction_ms = 0;

  int64_t mono_ms() const { return mono_us / 1000; }
  int64_t own_wall_ms() const { return wall_ms - correction_ms; }
};

}  // namespace cartwheel
