#include "io/time/deadline_timer.h"

#include <gtest/gtest.h>
#include <uv.h>

namespace cartwheel {
namespace {

TEST(DeadlineTimerTest, FiresAtOnceIfItsDeadlineHasPassedInASuspend) {
  constexpr int64_t kHourUs = 3'600'000'000;
  uv_loop_t loop{};
  ASSERT_EQ(uv_loop_init(&loop), 0);
  DeadlineTimer timer;
  int fired = 0;
  timer.Start(&loop, [&] { ++fired; });
  const auto fired_by = [&](int64_t now_us) {
    timer.CatchUp(now_us);
    uv_run(&loop, UV_RUN_NOWAIT);
    return fired;
  };
  timer.Arm(0, kHourUs, 1);
  EXPECT_EQ(fired_by(kHourUs - 1), 0);
  EXPECT_EQ(fired_by(kHourUs), 1);
  EXPECT_EQ(fired_by(2 * kHourUs), 1);

  const auto close = [](uv_handle_t* handle, void*) { uv_close(handle, nullptr); };
  uv_walk(&loop, close, nullptr);
  uv_run(&loop, UV_RUN_DEFAULT);
  EXPECT_EQ(uv_loop_close(&loop), 0);
}

}  // namespace
}  // namespace cartwheel
