// LCS: the longest common subsequence of two byte strings, by the textbook's table (Cormen et al.,
// "Introduction to Algorithms", section 15.4). The time is the product of the lengths. The memory
// is one bit for each cell. Among equally long subsequences it finds the same one as Redis.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/work_meter.h"

namespace cartwheel {

// a[a_first, a_first + length) equals b[b_first, b_first + length).
struct CommonRun {
  uint64_t a_first = 0;
  uint64_t b_first = 0;
  uint64_t length = 0;
  bool operator==(const CommonRun&) const = default;
};

struct CommonSubsequence {
  uint64_t length = 0;
  std::vector<CommonRun> runs;  // as long as they can be, from the last to the first
};

// The work of one cell of the table.
inline constexpr uint64_t kLcsCellWork = 4;

CommonSubsequence LongestCommonSubsequence(std::string_view a, std::string_view b,
                                           WorkMeter* meter = nullptr);
// Only the length, using the memory of two rows.
uint64_t LongestCommonLength(std::string_view a, std::string_view b, WorkMeter* meter = nullptr);

}  // namespace cartwheel
