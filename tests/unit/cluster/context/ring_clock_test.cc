#include "cluster/context/ring_clock.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace cartwheel {
namespace {

constexpr int64_t kWallMs = 1'800'000'000'000;
constexpr int64_t kHourMs = 3'600'000;

// Node 1 of a ring, whose clock is ahead of the true time by so much.
class RingClockTest : public testing::Test {
 protected:
  Now Own(int64_t ahead_ms) const { return {time_us_, kWallMs + time_us_ / 1000 + ahead_ms}; }
  // All peers answer. The request takes `way_us`, and the answer takes no time.
  bool HearAll(int64_t own_ahead_ms, const std::vector<int64_t>& others, int64_t way_us = 0) {
    time_us_ += 500'000;
    clock_.NoticeJump(clock_.Correct(Own(own_ahead_ms)));
    const int64_t asked_us = time_us_;
    time_us_ += way_us;
    std::vector<NodeId> members = {1};
    for (size_t i = 0; i < others.size(); ++i) {
      members.push_back(i + 2);
      clock_.Heard(i + 2, kWallMs + time_us_ / 1000 + others[i], asked_us,
                   clock_.Correct(Own(own_ahead_ms)));
    }
    return clock_.Judge(members, others.size());
  }
  // The difference between the node's corrected time and the true time.
  int64_t ErrorWith(int64_t own_ahead_ms) const {
    return clock_.Correct(Own(own_ahead_ms)).wall_ms - Own(0).wall_ms;
  }

  int64_t time_us_ = 1'000'000;
  RingClock clock_;
};

TEST_F(RingClockTest, AClockThatIsHoursWrongGoesByTheOthers) {
  for (const int64_t ahead_ms : {2 * kHourMs, -2 * kHourMs, int64_t{1500}}) {
    EXPECT_TRUE(HearAll(ahead_ms, {3, -5}));
    EXPECT_NEAR(ErrorWith(ahead_ms), 0, 10);
    EXPECT_NEAR(clock_.OwnSkew(), ahead_ms, 10);
    EXPECT_NEAR(*clock_.SkewOf(2), 0, 10);
    EXPECT_FALSE(HearAll(ahead_ms, {3, -5})) << "nothing is new";
  }
}

TEST_F(RingClockTest, OneWrongPeerDoesNotMoveARightClock) {
  for (const int64_t lie_ms : {2 * kHourMs, -2 * kHourMs, INT64_MAX / 2, -kWallMs}) {
    HearAll(0, {lie_ms, 20});
    EXPECT_EQ(ErrorWith(0), 0) << lie_ms;
  }
  HearAll(0, {2 * kHourMs, 20});
  EXPECT_NEAR(*clock_.SkewOf(2), 2 * kHourMs, 50);
}

TEST_F(RingClockTest, LessThanASecondChangesNothingAndNothingFlaps) {
  Random random(3);
  int changes = 0;
  for (int i = 0; i < 1000; ++i) {
    const auto noise = [&] { return static_cast<int64_t>(random.Below(200)) - 100; };
    changes += HearAll(850, {noise(), noise()}) ? 1 : 0;
    EXPECT_EQ(ErrorWith(850), 850);
  }
  EXPECT_EQ(changes, 0);
  for (int i = 0; i < 1000; ++i) {
    const auto noise = [&] { return static_cast<int64_t>(random.Below(200)) - 100; };
    changes += HearAll(1000, {noise(), noise()}) ? 1 : 0;
  }
  EXPECT_LE(changes, 1) << "once it goes by the others it does so until they are near";
}

TEST_F(RingClockTest, AnAnswerThatWasLongOnItsWaySaysNothing) {
  HearAll(0, {0, 0});
  HearAll(0, {-6000, -6000}, 6'000'000);
  EXPECT_EQ(ErrorWith(0), 0);
}

TEST_F(RingClockTest, AClockThatIsSetRightIsBelievedAtOnce) {
  HearAll(2 * kHourMs, {0, 0});
  EXPECT_NEAR(ErrorWith(2 * kHourMs), 0, 5);
  EXPECT_EQ(ErrorWith(0), 0) << "before anybody was asked again";
  HearAll(0, {0, 0});
  EXPECT_EQ(ErrorWith(0), 0);
  EXPECT_FALSE(clock_.corrects());
}

TEST_F(RingClockTest, AllWhoLiveAreAwaited) {
  clock_.NoticeJump(Own(0));
  clock_.Heard(2, kWallMs - kHourMs, time_us_, Own(0));
  const NodeId members[] = {1, 2, 3};
  EXPECT_FALSE(clock_.Judge(members, 2));
  EXPECT_EQ(ErrorWith(0), 0);
}

TEST_F(RingClockTest, APeerWithoutAUsefulAnswerIsNotAwaitedForEver) {
  HearAll(kHourMs, {0, -kWallMs});
  EXPECT_TRUE(clock_.may_be_ahead());
  for (int i = 0; i < 10; ++i) HearAll(kHourMs, {0, -kWallMs});
  EXPECT_FALSE(clock_.may_be_ahead());
  EXPECT_NEAR(ErrorWith(kHourMs), 0, 5);
}

TEST_F(RingClockTest, AJumpDoesNotMoveTheRingsTime) {
  HearAll(0, {0, 0});
  EXPECT_EQ(ErrorWith(kHourMs), 0);
  EXPECT_TRUE(clock_.NoticeJump(clock_.Correct(Own(kHourMs))));
  const NodeId members[] = {1, 2, 3};
  clock_.Judge(members, 0);
  EXPECT_EQ(ErrorWith(kHourMs), 0) << "although nobody answers";
}

TEST_F(RingClockTest, OfTwoClocksTheEarlierCounts) {
  HearAll(kHourMs, {0});
  EXPECT_NEAR(ErrorWith(kHourMs), 0, 5);
  RingClock other;
  std::swap(clock_, other);
  HearAll(0, {kHourMs});
  EXPECT_EQ(ErrorWith(0), 0);
}

TEST_F(RingClockTest, AClockThatWasNeverSetCountsNowhere) {
  HearAll(0, {-kWallMs});
  EXPECT_EQ(ErrorWith(0), 0);
  EXPECT_FALSE(clock_.SkewOf(2).has_value());
  HearAll(-kWallMs + 5000, {0});
  EXPECT_NEAR(ErrorWith(-kWallMs + 5000), 0, 5);
}

}  // namespace
}  // namespace cartwheel
