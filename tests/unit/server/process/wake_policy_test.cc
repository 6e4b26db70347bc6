#include "io/process/wake_policy.h"

#include <gtest/gtest.h>
#include <sched.h>

namespace cartwheel {
namespace {

class WakePolicyTest : public testing::Test {
 protected:
  void SetUp() override {
    if (!SetPolicy(SCHED_OTHER)) GTEST_SKIP() << "this process may not choose its policy";
  }
  void TearDown() override { SetPolicy(before_); }

  static bool SetPolicy(int policy) {
    const sched_param no_priority{};
    return sched_setscheduler(0, policy, &no_priority) == 0;
  }
  // Returns the thread's policy after those turns.
  int After(WakePolicy* policy, int turns, int64_t apart_us, bool reads_cold = false) {
    for (int i = 0; i < turns; ++i) policy->NoteTurn(now_us_ += apart_us, reads_cold);
    return sched_getscheduler(0);
  }

  const int before_ = sched_getscheduler(0);
  int64_t now_us_ = 0;
};

TEST_F(WakePolicyTest, OnlyABusyNodeWaitsAndOnePauseEndsThat) {
  WakePolicy policy;
  EXPECT_EQ(After(&policy, 1000, 3000), SCHED_OTHER);
  EXPECT_EQ(After(&policy, 10, 100), SCHED_OTHER);
  EXPECT_EQ(After(&policy, 1000, 100), SCHED_BATCH);
  EXPECT_EQ(After(&policy, 1, 3000), SCHED_OTHER);
}

TEST_F(WakePolicyTest, ABusyNodeDoesNotWaitForItsOwnReaders) {
  WakePolicy policy;
  EXPECT_EQ(After(&policy, 1000, 100), SCHED_BATCH);
  EXPECT_EQ(After(&policy, 1, 100, true), SCHED_OTHER);
  EXPECT_EQ(After(&policy, 1000, 100, true), SCHED_OTHER);
  EXPECT_EQ(After(&policy, 1000, 100), SCHED_BATCH);
}

TEST_F(WakePolicyTest, KeepsThePolicyThatTheOperatorChose) {
  ASSERT_TRUE(SetPolicy(SCHED_BATCH));
  WakePolicy policy;
  After(&policy, 1000, 100);
  EXPECT_EQ(After(&policy, 1, 3000), SCHED_BATCH);
}

}  // namespace
}  // namespace cartwheel
