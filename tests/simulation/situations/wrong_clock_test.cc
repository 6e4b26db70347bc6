// One node's clock is hours wrong. The tests check the expiries that clients see at all nodes.
#include <gtest/gtest.h>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr int64_t kHourUs = 3600 * kSecond;
constexpr int64_t kMinuteMs = 60'000;

class AWrongClock : public testing::TestWithParam<int64_t> {
 protected:
  AWrongClock() {
    ring_.world.clock(0).JumpWall(ring_.world.now_us(), GetParam());
    ring_.world.ClockChanged(0);
    ring_.Run(2'000);
  }
  SmallWorld ring_{3};
};

TEST_P(AWrongClock, ChangesNoExpiry) {
  for (int through = 0; through < 3; ++through) {
    const std::string key = "k" + std::to_string(through);
    ASSERT_TRUE(ring_.Set(through, key, "v", kMinuteMs));
    for (int node = 0; node < 3; ++node) {
      EXPECT_EQ(ring_.Get(node, key), "v") << through << " to " << node;
      EXPECT_NEAR(static_cast<double>(ring_.Ttl(node, key)), kMinuteMs, 1000);
    }
  }
  ring_.Run(kMinuteMs - 2'000);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(ring_.Get(node, "k0"), "v");
  ring_.Run(4'000);
  for (int through = 0; through < 3; ++through) {
    for (int node = 0; node < 3; ++node) {
      EXPECT_EQ(ring_.Get(node, "k" + std::to_string(through)), "") << through << " to " << node;
    }
  }
}

TEST_P(AWrongClock, IsSeenFromEveryNode) {
  for (int node = 0; node < 3; ++node) {
    const Node& n = ring_.world.node(node);
    EXPECT_NEAR(static_cast<double>(n.cluster().ClockSkewMs(World::IdOf(0))),
                static_cast<double>(GetParam()) / 1000, 5);
    EXPECT_NEAR(static_cast<double>(n.cluster().ClockSkewMs(World::IdOf(1))), 0, 5);
  }
}

// Versions with a future time would outlive a flush.
TEST_P(AWrongClock, HidesNothingFromAFlush) {
  ASSERT_TRUE(ring_.Set(0, "before", "v"));
  ring_.Ask(1, {0, FlushOperation{}});
  for (int node = 0; node < 3; ++node) EXPECT_EQ(ring_.Get(node, "before"), "");
  for (int node = 0; node < 3; ++node) {
    ASSERT_TRUE(ring_.Set(node, "after", std::to_string(node)));
    for (int reader = 0; reader < 3; ++reader) {
      EXPECT_EQ(ring_.Get(reader, "after"), std::to_string(node));
    }
  }
}

TEST_P(AWrongClock, IsForgottenOnceItIsSetRight) {
  ASSERT_TRUE(ring_.Set(0, "k", "v", kMinuteMs));
  ring_.world.clock(0).SetWallRight(ring_.world.now_us());
  ring_.world.ClockChanged(0);
  EXPECT_NEAR(static_cast<double>(ring_.Ttl(0, "k")), kMinuteMs, 1000);
  ring_.Run(2'000);
  EXPECT_NEAR(static_cast<double>(ring_.Ttl(0, "k")), kMinuteMs - 2'000, 1000);
  EXPECT_NEAR(static_cast<double>(ring_.world.node(1).cluster().ClockSkewMs(World::IdOf(0))), 0, 5);
}

TEST_P(AWrongClock, IsKnownWithinMomentsOfARestart) {
  ring_.world.Crash(0, Loss::kNothing);
  ring_.Run(5'000);
  ring_.world.Start(0);
  ring_.Run(1'000);
  ASSERT_TRUE(ring_.Set(0, "k", "v", kMinuteMs));
  for (int node = 0; node < 3; ++node) {
    EXPECT_NEAR(static_cast<double>(ring_.Ttl(node, "k")), kMinuteMs, 1000);
  }
}

// A node that empties a value too early spreads that to the other replicas.
class AClockThatGoesAhead : public testing::Test {
 protected:
  static constexpr int kKeys = 12;

  AClockThatGoesAhead() {
    for (int i = 0; i < kKeys; ++i) CHECK(ring_.Set(1, std::to_string(i), "1", 10 * kMinuteMs));
    ring_.Run(1'000);
  }
  void Jump() { ring_.world.clock(0).JumpWall(ring_.world.now_us(), 2 * kHourUs); }
  // Counts each key up at once, as a rate limiter does.
  void ExpectAllKeys() {
    for (int i = 0; i < kKeys; ++i) {
      const Key key{0, std::to_string(i)};
      ring_.Ask(1, {0, MakeProgram(key, {"incr", key.bytes})});
    }
    ring_.Run(10'000);
    for (int i = 0; i < 3 * kKeys; ++i) EXPECT_EQ(ring_.Get(i % 3, std::to_string(i / 3)), "2");
  }

  SmallWorld ring_{3};
};

TEST_F(AClockThatGoesAhead, WhileItsNodeRunsEndsNoKey) {
  Jump();
  ring_.world.ClockChanged(0);
  ExpectAllKeys();
}

TEST_F(AClockThatGoesAhead, BeforeItsNodeStartsEndsNoKey) {
  ring_.world.Crash(0, Loss::kNothing);
  ring_.Run(5'000);
  Jump();
  ring_.world.Start(0);
  ring_.Run(200);
  ExpectAllKeys();
}

TEST_F(AClockThatGoesAhead, BeforeItsNodeStartsAloneEndsNoKey) {
  for (int node = 0; node < 3; ++node) ring_.world.Crash(node, Loss::kNothing);
  Jump();
  ring_.world.Start(0);
  ring_.Run(10'000);
  for (int node = 1; node < 3; ++node) ring_.world.Start(node);
  ring_.Run(2'000);
  ExpectAllKeys();
}

INSTANTIATE_TEST_SUITE_P(Hours, AWrongClock, testing::Values(2 * kHourUs, -2 * kHourUs));

// It begins in 1970, and the ring was flushed since.
TEST(AClockThatWasNeverSet, KeepsNoNodeFromJoiningAndChangesNoExpiry) {
  SmallWorld ring(3, false, 1);
  ring.Ask(0, {0, FlushOperation{}});
  ring.world.clock(3).JumpWall(ring.world.now_us(), -kFirstWallMs * 1000);
  ring.world.Start(3);
  ring.Run(20'000);
  ASSERT_TRUE(ring.world.node(3).cluster().ready());
  EXPECT_EQ(ring.world.node(3).cluster().state(), ring.world.node(0).cluster().state());
  ASSERT_TRUE(ring.Set(3, "k", "v", kMinuteMs));
  for (int node = 0; node < 4; ++node) {
    EXPECT_NEAR(static_cast<double>(ring.Ttl(node, "k")), kMinuteMs, 1000);
  }
}

}  // namespace
}  // namespace cartwheel::sim
