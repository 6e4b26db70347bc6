// Faults that last longer than a tombstone does by default.
#include <gtest/gtest.h>

#include <string>
#include <tuple>

#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

enum class LongFault : uint8_t { kPause, kOneWay, kCutOff, kDown };

class EarlyReaping : public testing::TestWithParam<std::tuple<LongFault, int>> {
 protected:
  static constexpr int kKeys = 12;

  static std::string NameOf(int key) { return "key" + std::to_string(key); }
  void Strike(LongFault fault, int64_t until_us) {
    World& world = ring_.world;
    if (fault == LongFault::kPause) return world.Pause(0, until_us);
    if (fault == LongFault::kDown) return void(world.Crash(0, Loss::kNothing));
    world.network().Clog(0, 1, until_us);
    if (fault == LongFault::kOneWay) return;
    world.network().Clog(0, 2, until_us);
    for (const int other : {1, 2}) world.network().Clog(other, 0, until_us);
  }

  SmallWorld ring_{3};
};

TEST_P(EarlyReaping, NoDeletedKeyReturns) {
  const auto [fault, seconds] = GetParam();
  // Old tombstones keep the polls going.
  ASSERT_TRUE(ring_.Set(1, "early", "old", 1));
  ring_.Run(35'000);
  for (int key = 0; key < kKeys; ++key) ASSERT_TRUE(ring_.Set(0, NameOf(key), "old"));
  // Some copies are on their way when the fault begins.
  for (int key = 0; key < kKeys; key += 2) {
    PutOperation put;
    put.key = {0, NameOf(key)};
    put.bytes = std::string("later");
    ring_.Begin(0, {0, std::move(put)});
  }
  ring_.Run(3);
  Strike(fault, ring_.world.now_us() + seconds * kSecond);
  ring_.Run(5000);
  for (int key = 0; key < kKeys; ++key) {
    const Answer answer = ring_.Ask(2, {0, DeleteOperation{{0, NameOf(key)}}});
    ASSERT_TRUE(std::holds_alternative<DeleteAnswer>(answer.result));
  }
  ring_.Run(int64_t{seconds} * 1000);
  if (fault == LongFault::kDown) ring_.world.Start(0);
  ring_.Run(150'000);
  for (int node = 0; node < 3; ++node) {
    // A SET without an answer may take effect late.
    for (int key = 0; key < kKeys; ++key) EXPECT_NE(ring_.Get(node, NameOf(key)), "old") << key;
    for (int key = 1; key < kKeys; key += 2) EXPECT_EQ(ring_.Get(node, NameOf(key)), "") << key;
    EXPECT_GE(ring_.world.node(node).status().counters().tombstones_dropped, kKeys / 2);
  }
}

INSTANTIATE_TEST_SUITE_P(, EarlyReaping,
                         testing::Combine(testing::Values(LongFault::kPause, LongFault::kOneWay,
                                                          LongFault::kCutOff, LongFault::kDown),
                                          testing::Values(20, 50, 130)));

TEST(EarlyReapingOfADownMember, AnHourLosesNothingAndBringsNothingBack) {
  SmallWorld ring(3);
  ASSERT_TRUE(ring.Set(0, "ends", "old", 60'000));
  ASSERT_TRUE(ring.Set(0, "deleted", "old"));
  ring.Run(2000);
  ring.world.Crash(0, Loss::kNothing);
  ring.Run(5000);
  ring.Ask(1, {0, DeleteOperation{{0, "deleted"}}});
  ASSERT_TRUE(ring.Set(1, "new", "value"));
  ring.Run(3'600'000);
  ring.world.Start(0);
  ring.Run(150'000);
  EXPECT_EQ(ring.Get(0, "deleted") + ring.Get(0, "ends") + ring.Get(0, "new"), "value");
  for (int node = 0; node < 3; ++node) EXPECT_EQ(ring.world.engine(node).stats().records, 1U);
}

}  // namespace
}  // namespace cartwheel::sim
