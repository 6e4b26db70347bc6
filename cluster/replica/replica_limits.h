// The bounds that a Replica sets to the objects that it mints and merges.
#pragma once

#include <cstdint>

namespace cartwheel {

struct ReplicaLimits {
  uint32_t siblings_warn = 25;
  uint32_t siblings_max = 100;
  uint64_t object_max_bytes = 1ULL << 30;
  int64_t max_clock_skew_ms = 60000;
  // Bounds every object, whether minted or merged: no engine takes a record of 4 GiB.
  uint64_t record_max_bytes = 3'500'000'000;
};

}  // namespace cartwheel
