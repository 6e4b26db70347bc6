// WorkSum: the sum of the work that a node's programs have done in one piece during a turn. Each
// program has a bound, but a pipeline brings hundreds of them. Past the sum, only light programs
// run in one piece, and the others run in slices (docs/internals/programs.md). The loop's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace cartwheel {

class WorkSum {
 public:
  // In the units of base/work_meter.h.
  static constexpr uint64_t kMostWork = 20'000'000;
  static constexpr uint64_t kLightWork = 150'000;

  // The work that the next program may do in one piece, if `usual` is that of a quiet turn.
  uint64_t Allowed(uint64_t usual) const { return std::min(usual, allowed_); }
  // Light programs do not count. The commands of a turn bound those by their number.
  void Add(uint64_t work) {
    if (work <= kLightWork) return;
    spent_ += work;
    if (spent_ >= kMostWork) allowed_ = kLightWork;
  }
  // A driver may end a turn several times, but gives the same time then.
  void EndTurn(int64_t now_us) {
    if (spent_ == 0 || std::exchange(ended_us_, now_us) == now_us) return;
    spent_ = 0;
    allowed_ = UINT64_MAX;
  }

 private:
  uint64_t spent_ = 0;
  uint64_t allowed_ = UINT64_MAX;
  int64_t ended_us_ = 0;
};

}  // namespace cartwheel
