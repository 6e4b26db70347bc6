// While old commands are replayed, only they may end a key: a key that expired in the ring could
// miss an extension that is still to come. So a replay *holds* each deadline, by moving it about
// 1,100 years ahead. The true deadline stays in the key, and outlasts a kill. Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

inline constexpr int64_t kHoldMs = int64_t{1} << 45;
// The latest deadline that HPEXPIREAT takes. All held ones are earlier.
inline constexpr int64_t kEndOfHeldMs = (int64_t{1} << 46) - 1;

constexpr bool IsHeld(int64_t deadline_ms) {
  return deadline_ms > kHoldMs && deadline_ms < kEndOfHeldMs;
}

// It keeps the order of deadlines, for GT and LT. A true deadline in the years 3084 to 4199 would
// look held, so it moves to the end of that time.
constexpr int64_t HeldDeadline(int64_t true_ms) {
  if (true_ms <= 0 || true_ms >= kEndOfHeldMs) return true_ms;
  return std::min(true_ms + kHoldMs, kEndOfHeldMs);
}

constexpr int64_t TrueDeadline(int64_t deadline_ms) {
  return IsHeld(deadline_ms) ? deadline_ms - kHoldMs : deadline_ms;
}

// The kinds of deadlines that a replay has held.
struct HeldKinds {
  bool keys = false;
  bool fields = false;

  bool any() const { return keys || fields; }
  HeldKinds With(HeldKinds more) const { return {keys || more.keys, fields || more.fields}; }
  bool operator==(const HeldKinds&) const = default;
};

}  // namespace cartwheel
