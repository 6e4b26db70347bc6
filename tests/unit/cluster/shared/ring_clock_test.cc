#include "cluster/shared/ring_clock.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace cartwheel {
namespace {

constexpr int64_t kWallMs = 1'800'000'000'000;
constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kUnheard = INT64_MIN;

// Node 1 of a ring, whose clock is ahead of the true time by so much.
class RingClockTest : public testing::Test {
 protected:
  Now Own(int64_t ahead_ms) const { return {time_us_, kWallMs + time_us_ / 1000 + ahead_ms}; }
  // The peers answer, and again if the clock asks for that. A request takes `way_us`, and an answer
  // takes no time. Returns whether the time has stepped.
  bool HearAll(int64_t own_ahead_ms, const std::vector<int64_t>& others, int64_t way_us = 0) {
    time_us_ += 500'000;
    RingClock::Verdict verdict = HearOnce(own_ahead_ms, others, way_us);
    if (verdict.asks_all) verdict = HearOnce(own_ahead_ms, others, way_us);
    return verdict.stepped_ms != 0;
  }
  RingClock::Verdict HearOnce(int64_t own_ahead_ms, const std::vector<int64_t>& others,
                              int64_t way_us = 0) {
    time_us_ += 1000;
    clock_.NoticeJump(Own(own_ahead_ms));
    const int64_t asked_us = time_us_;
    time_us_ += way_us;
    std::vector<RingClock::Voter> members = {{1}};
    for (size_t i = 0; i < others.size(); ++i) {
      members.push_back({i + 2});
      if (others[i] == kUnheard) continue;
      clock_.Heard(i + 2, Own(others[i]).wall_ms, told_, asked_us, Own(own_ahead_ms));
    }
    return clock_.Judge({members, 1, others.size(), 3'000'000}, Own(own_ahead_ms));
  }
  // The difference between the node's corrected time and the true time.
  int64_t ErrorWith(int64_t own_ahead_ms) const {
    return clock_.Correct(Own(own_ahead_ms)).wall_ms - Own(0).wall_ms;
  }

  int64_t time_us_ = 1'000'000;
  ToldTime told_;
  RingClock clock_;
};

TEST_F(RingClockTest, AClockThatIsHoursWrongGoesByTheOthers) {
  for (const int64_t ahead_ms : {2 * kHourMs, -2 * kHourMs, int64_t{1500}}) {
    HearAll(ahead_ms, {3, -5});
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

TEST_F(RingClockTest, ItSlewsOverLessThanASecond) {
  Random random(3);
  const auto noise = [&] { return static_cast<int64_t>(random.Below(20)) - 10; };
  HearAll(0, {0, 0});
  for (int i = 0; i < 200; ++i) {
    const int64_t before_ms = ErrorWith(0);
    EXPECT_FALSE(HearAll(0, {850 + noise(), 850 + noise()}));
    EXPECT_NEAR(ErrorWith(0), before_ms, 6);
  }
  EXPECT_NEAR(ErrorWith(0), 850, 15);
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
  EXPECT_EQ(clock_.OwnSkew(), 0);
}

TEST_F(RingClockTest, AllWhoLiveAreAwaited) {
  HearAll(0, {-kHourMs, kUnheard});
  EXPECT_EQ(ErrorWith(0), 0);
}

TEST_F(RingClockTest, APeerWithoutAUsefulAnswerIsNotAwaitedForEver) {
  HearAll(kHourMs, {0, kUnheard});
  EXPECT_TRUE(clock_.may_be_ahead());
  for (int i = 0; i < 10; ++i) HearAll(kHourMs, {0, kUnheard});
  EXPECT_FALSE(clock_.may_be_ahead());
  EXPECT_NEAR(ErrorWith(kHourMs), 0, 5);
}

TEST_F(RingClockTest, AJumpDoesNotMoveTheRingsTime) {
  HearAll(0, {0, 0});
  EXPECT_EQ(ErrorWith(kHourMs), 0);
  EXPECT_TRUE(clock_.NoticeJump(clock_.Correct(Own(kHourMs))));
  for (int i = 0; i < 20; ++i) HearAll(kHourMs, {kUnheard, kUnheard});
  EXPECT_EQ(ErrorWith(kHourMs), 0) << "although nobody answers";
}

TEST_F(RingClockTest, AJumpInATieMovesNothingAndIsBlamed) {
  HearAll(0, {0, 0});
  for (const int64_t ms : {-kHourMs, kHourMs, int64_t{-900}, int64_t{900}}) {
    for (int i = 0; i < 20; ++i) HearAll(ms, {0, kUnheard});
    EXPECT_EQ(ErrorWith(ms), 0);
    EXPECT_EQ(clock_.OwnSkew(), ms);
    for (int i = 0; i < 20; ++i) HearAll(0, {ms, kUnheard});
    EXPECT_EQ(ErrorWith(0), 0);
    EXPECT_EQ(clock_.SkewOf(2), ms);
  }
}

TEST_F(RingClockTest, MostOfTheHeardClocksAreNoMajority) {
  HearAll(0, {0, 0, 0, 0});
  for (int i = 0; i < 20; ++i) HearAll(kHourMs, {kHourMs, 0, kUnheard, kUnheard});
  EXPECT_EQ(ErrorWith(kHourMs), 0);
}

TEST_F(RingClockTest, ClocksThatAreWrongInTurnAreNoMajority) {
  HearAll(0, {0, 0});
  HearAll(0, {kHourMs, 0});
  EXPECT_FALSE(HearAll(0, {kUnheard, kHourMs}));
  EXPECT_FALSE(HearAll(0, {0, kHourMs}));
}

TEST_F(RingClockTest, ItFollowsAMajorityBothWays) {
  HearAll(0, {0, 0});
  for (const int64_t ms : {kHourMs, -kHourMs, int64_t{0}}) {
    EXPECT_TRUE(HearAll(0, {ms, ms}));
    EXPECT_NEAR(ErrorWith(0), ms, 5);
    EXPECT_TRUE(clock_.is_sure());
  }
}

TEST_F(RingClockTest, ANodeThatStartsInATieTakesTheRingsTime) {
  told_ = {true, false, 3, kHourMs};
  HearAll(-2 * kHourMs, {-kHourMs, kUnheard, kUnheard, kUnheard});
  EXPECT_TRUE(clock_.may_be_ahead()) << "the ring has grown, so another peer may know better";
  told_.backed_size = 5;
  HearAll(-2 * kHourMs, {-kHourMs, kUnheard, kUnheard, kUnheard});
  EXPECT_EQ(ErrorWith(-2 * kHourMs), 0);
  EXPECT_TRUE(clock_.is_sure());
}

TEST_F(RingClockTest, AnAbsurdToldTimeIsIgnored) {
  HearAll(0, {0});
  for (const int64_t ms : {INT64_MAX, INT64_MIN, -kWallMs}) {
    told_ = {true, true, UINT32_MAX, ms};
    EXPECT_FALSE(HearAll(0, {kHourMs}));
  }
}

TEST_F(RingClockTest, AFounderKeepsItsTime) {
  HearAll(0, {});
  EXPECT_EQ(ErrorWith(kHourMs), kHourMs) << "a ring of one follows its clock";
  HearAll(0, {-kHourMs});
  EXPECT_EQ(ErrorWith(0), 0);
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
