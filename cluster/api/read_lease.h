// The times of read leases (docs/internals/leases.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/decimal.h"
#include "base/text.h"

namespace cartwheel {

inline constexpr uint8_t kShortestReadLeaseMs = 20;
inline constexpr uint8_t kLongestReadLeaseMs = 200;
inline constexpr uint8_t kCacheReadLeaseMs = 100;  // of a new ring that evicts

// Returns the ms, 0 for `off`, or nothing if the word breaks the rule.
inline constexpr std::string_view kReadLeaseRule = "must be between 20 and 200 (ms), or off";
inline std::optional<uint8_t> ParseReadLease(std::string_view word) {
  if (EqualsIgnoreCase(word, "off")) return 0;
  const int64_t ms = ParseInteger(word).value_or(0);
  if (ms < kShortestReadLeaseMs || ms > kLongestReadLeaseMs) return std::nullopt;
  return static_cast<uint8_t>(ms);
}

// When this node's clock has advanced so far, a peer's has advanced by `us`. That holds while both
// run within 4 % of true time.
constexpr int64_t WithDriftUs(int64_t us) { return us + us / 10; }

// After this time, any lease that a node has granted is over.
inline constexpr int64_t kLongestGrantUs = WithDriftUs(int64_t{kLongestReadLeaseMs} * 1000);

}  // namespace cartwheel
