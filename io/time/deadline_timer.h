// DeadlineTimer: wakes the loop for the earliest deadline of the core and of Timers. It may fire
// too early, which does no harm. It must outlive the loop's last run. The loop's thread only.
#pragma once

#include <uv.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

namespace cartwheel {

class DeadlineTimer {
 public:
  void Start(uv_loop_t* loop, std::function<void()> fire) {
    fire_ = std::move(fire);
    uv_timer_init(loop, &timer_);
    timer_.data = this;
  }

  // False once it has fired, until the next Arm.
  bool armed() const { return armed_for_us_ != INT64_MAX; }
  // Whether it fires no later than this deadline.
  bool Covers(int64_t deadline_us) const { return armed_for_us_ <= deadline_us; }

  // Fires at the deadline, but not before `least_ms` have passed. The times are monotonic.
  void Arm(int64_t now_us, int64_t deadline_us, int64_t least_ms) {
    armed_for_us_ = deadline_us;
    const int64_t delay_ms = std::max<int64_t>((deadline_us - now_us + 999) / 1000, least_ms);
    uv_update_time(timer_.loop);
    uv_timer_start(&timer_, OnTimer, static_cast<uint64_t>(delay_ms), 0);
  }

  // libuv's clock stands while the machine is suspended. Call this after a gap in the time, so that
  // a deadline from within the gap does not wait any longer.
  void CatchUp(int64_t now_us) {
    if (armed_for_us_ <= now_us) uv_timer_start(&timer_, OnTimer, 0, 0);
  }

 private:
  static void OnTimer(uv_timer_t* timer) {
    auto* const self = static_cast<DeadlineTimer*>(timer->data);
    self->armed_for_us_ = INT64_MAX;
    self->fire_();
  }

  uv_timer_t timer_{};
  std::function<void()> fire_;
  int64_t armed_for_us_ = INT64_MAX;
};

}  // namespace cartwheel
