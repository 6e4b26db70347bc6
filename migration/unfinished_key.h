// A key in parts carries a mark until its last part is written: an expiry in the year 6429. The
// mark is written with the first part, and ends with the key. So a load that runs again can tell a
// half key from a client's, however and wherever the first run ended. Pure functions.
#pragma once

#include <cstdint>

namespace cartwheel {

// Later than all held deadlines (migration/held_deadline.h).
inline constexpr int64_t kFirstUnfinishedMs = int64_t{1} << 47;

// `origin` tells the key of one file from that of another.
constexpr int64_t UnfinishedMark(uint32_t origin) { return kFirstUnfinishedMs + origin; }

constexpr bool IsUnfinishedMark(int64_t deadline_ms) {
  return deadline_ms >= UnfinishedMark(0) && deadline_ms <= UnfinishedMark(UINT32_MAX);
}

}  // namespace cartwheel
