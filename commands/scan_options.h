// Scan options: the cursor of SCAN, HSCAN, SSCAN and ZSCAN, and the words behind it, as Redis reads
// them. A failure's message is the whole error line.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"

namespace cartwheel {

inline constexpr std::string_view kInvalidCursor = "ERR invalid cursor";

std::optional<uint64_t> ParseCursor(std::string_view text);

struct ScanOptions {
  std::string_view pattern = "*";
  uint64_t count = 10;
  std::optional<std::string_view> type;
  bool no_values = false;  // or no scores

  bool matches_all() const { return pattern == "*"; }
};

enum class Scanned : uint8_t { kKeys, kFields, kMembers, kScoredMembers };

// [MATCH pattern] [COUNT count], and [TYPE type] for keys, [NOVALUES] for fields or [NOSCORES] for
// scored members. If an option comes twice, the last one counts.
Result<ScanOptions> ParseScanOptions(std::span<const std::string_view> words, Scanned scanned);

}  // namespace cartwheel
