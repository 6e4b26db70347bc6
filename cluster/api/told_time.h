// ToldTime: what a node tells its peers about the ring's time, beside its machine's clock
// (cluster/shared/ring_clock.h). Plain data.
#pragma once

#include <cstdint>

namespace cartwheel {

struct ToldTime {
  bool is_known = false;      // Otherwise the other fields mean nothing.
  bool is_backed = false;     // A majority of the clocks agrees with the time now.
  uint32_t backed_size = 0;   // The ring's size when a majority last agreed. 0: none ever has.
  int64_t correction_ms = 0;  // The ring's time minus the machine's clock.

  bool operator==(const ToldTime&) const = default;
};

}  // namespace cartwheel
