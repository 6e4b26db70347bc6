// While a follower runs, only its source may end a key: a key that expired in the ring could miss
// an extension that is still on its way. So the follower *holds* each deadline, by moving it about
// 2,200 years ahead. The true deadline stays in the key, and outlasts the follower. Pure functions.
#pragma once

#include <cstdint>

namespace cartwheel::ctl {

// A field's deadline has 48 bits.
inline constexpr int64_t kHoldMs = int64_t{1} << 46;
// Deadlines from the year 2527 on need no holding.
inline constexpr int64_t kFarDeadlineMs = int64_t{1} << 44;

constexpr int64_t HeldDeadline(int64_t true_ms) {
  return true_ms > 0 && true_ms < kFarDeadlineMs ? true_ms + kHoldMs : true_ms;
}

constexpr bool IsHeld(int64_t deadline_ms) {
  return deadline_ms > kHoldMs && deadline_ms < kHoldMs + kFarDeadlineMs;
}

constexpr int64_t TrueDeadline(int64_t deadline_ms) {
  return IsHeld(deadline_ms) ? deadline_ms - kHoldMs : deadline_ms;
}

}  // namespace cartwheel::ctl
