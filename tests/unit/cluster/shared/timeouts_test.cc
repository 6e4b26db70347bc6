#include "cluster/shared/timeouts.h"

#include <gtest/gtest.h>

#include "tests/times.h"

namespace cartwheel {
namespace {

TEST(TombstoneAge, WhatRestsOnALongerAgeGrowsOnlyWithTheTime) {
  const NodeOptions options;
  Timeouts timeouts(&options);
  EXPECT_EQ(timeouts.RememberedUs(0), 600 * kSecond);
  timeouts.FollowRing(true, 0);
  EXPECT_EQ(timeouts.TombstoneAgeMs(), 30'000);
  EXPECT_EQ(timeouts.AcceptedUs(kSecond), 15 * kSecond);
  timeouts.FollowRing(false, 100 * kSecond);
  EXPECT_EQ(timeouts.TombstoneAgeMs(), 600'000);
  EXPECT_EQ(timeouts.OldestDataUs(), 60 * kSecond);
  EXPECT_EQ(timeouts.AcceptedUs(110 * kSecond), 25 * kSecond);
  EXPECT_EQ(timeouts.RememberedUs(110 * kSecond), 40 * kSecond);
  EXPECT_EQ(timeouts.AcceptedUs(1000 * kSecond), 60 * kSecond);
  EXPECT_EQ(timeouts.RememberedUs(1000 * kSecond), 600 * kSecond);
}

TEST(TombstoneAge, AHugeValueHasTheTimeOfItsTransfer) {
  const NodeOptions options;
  Timeouts timeouts(&options);
  timeouts.FollowRing(true, 0);
  EXPECT_EQ(timeouts.AcceptedUs(0, 64 << 20), 15 * kSecond);
  EXPECT_GT(timeouts.AcceptedUs(0, 512 << 20), TransferUs(512 << 20) + 5 * kSecond);
}

TEST(TombstoneAge, AnOptionHoldsInAnyRing) {
  NodeOptions options;
  options.tombstone_min_age_ms = 100'000;
  Timeouts timeouts(&options);
  for (const bool reaps_early : {true, false}) {
    timeouts.FollowRing(reaps_early, 0);
    EXPECT_EQ(timeouts.RememberedUs(0), 100 * kSecond);
    EXPECT_EQ(timeouts.AcceptedUs(0), 50 * kSecond);
  }
}

}  // namespace
}  // namespace cartwheel
