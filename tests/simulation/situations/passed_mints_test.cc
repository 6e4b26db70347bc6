// Replicas that have not compared their data pass plain writes on. None waits for a stalled one.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(PassedMints, DoNotWaitForAReplicaThatStandsStill) {
  for (int key = 0; key < 24; ++key) {
    WorldOptions options;
    options.nodes = 3;
    options.anti_entropy = false;
    SmallWorld ring(options);
    const int64_t began_us = ring.world.now_us();
    ring.world.Pause(2, began_us + 5'000'000);
    EXPECT_TRUE(ring.Set(key % 2, std::to_string(key / 2), "v"));
    EXPECT_LT(ring.world.now_us() - began_us, 250'000) << key;
  }
}

}  // namespace
}  // namespace cartwheel::sim
