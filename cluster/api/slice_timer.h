// SliceTimer: ends a slice of background work after a few milliseconds. A count of records alone
// does not bound a slice: a record may be large, or wait for the disk. The core has no clock, so
// the server lends a stopwatch. Without one, as in the simulator, no slice ends by time.
#pragma once

#include <cstdint>

namespace cartwheel {

using Stopwatch = int64_t (*)();  // monotonic microseconds

class SliceTimer {
 public:
  static constexpr int64_t kSliceUs = 3000;

  explicit SliceTimer(Stopwatch stopwatch = nullptr)
      : stopwatch_(stopwatch), end_us_(stopwatch != nullptr ? stopwatch() + kSliceUs : 0) {}

  bool IsOver() const { return stopwatch_ != nullptr && stopwatch_() >= end_us_; }

 private:
  Stopwatch stopwatch_;
  int64_t end_us_;
};

}  // namespace cartwheel
