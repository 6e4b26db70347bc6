#include "values/lcs.h"

#include <algorithm>

namespace cartwheel {
namespace {

// Fills the table row by row, and keeps only the last row. Where the characters differ, calls
// visit(i, j, up). `up` says that the neighbour with the shorter prefix of `a` is strictly better.
template <typename Visit>
uint64_t FillTable(std::string_view a, std::string_view b, WorkMeter* meter, Visit visit) {
  std::vector<uint32_t> above(b.size() + 1, 0);
  std::vector<uint32_t> row(b.size() + 1, 0);
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      if (a[i - 1] == b[j - 1]) {
        row[j] = above[j - 1] + 1;
        continue;
      }
      visit(i, j, above[j] > row[j - 1]);
      row[j] = std::max(above[j], row[j - 1]);
    }
    row.swap(above);
    Spend(meter, row.size() * kLcsCellWork);
  }
  return above.back();
}

}  // namespace

CommonSubsequence LongestCommonSubsequence(std::string_view a, std::string_view b,
                                           WorkMeter* meter) {
  CommonSubsequence common;
  std::vector<bool> ups((a.size() + 1) * (b.size() + 1));
  const size_t width = b.size() + 1;
  common.length = FillTable(
      a, b, meter, [&ups, width](size_t i, size_t j, bool up) { ups[i * width + j] = up; });
  size_t i = a.size();
  size_t j = b.size();
  while (i > 0 && j > 0) {
    if (a[i - 1] != b[j - 1]) {
      --(ups[i * width + j] ? i : j);
      continue;
    }
    CommonRun run;
    while (i > 0 && j > 0 && a[i - 1] == b[j - 1]) {
      --i;
      --j;
      ++run.length;
    }
    run.a_first = i;
    run.b_first = j;
    common.runs.push_back(run);
  }
  return common;
}

uint64_t LongestCommonLength(std::string_view a, std::string_view b, WorkMeter* meter) {
  return FillTable(a, b, meter, [](size_t, size_t, bool) {});
}

}  // namespace cartwheel
