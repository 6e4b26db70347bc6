// Runs an ExpirySweep for tests that need only its result.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/replica/expiry_sweep.h"

namespace cartwheel {

// Empties the values that had expired at `wall_ms`. Returns the keys that the sweep has reported.
inline std::vector<Key> SweepExpired(Replica* replica, int64_t wall_ms) {
  ExpirySweep sweep(replica);
  std::vector<EndedKey> gone;
  std::vector<EndedKey> ended;
  for (int64_t second = 0; second < 10; ++second) {
    sweep.Tick({second * 1'000'000, wall_ms + ExpirySweep::kGraceMs}, &gone, &ended);
  }
  std::vector<Key> keys;
  keys.reserve(gone.size());
  for (const EndedKey& one : gone) keys.push_back(one.key);
  return keys;
}

}  // namespace cartwheel
