// A node that joins loses a record which it has fetched.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// Comparisons during the fetch do not cover its new slots, so they cannot prove it complete.
TEST(Joiner, StaysBehindUntilReadsHaveSwitchedToIt) {
  constexpr int kJoiner = 3;
  constexpr int kKeys = 200;
  WorldOptions options;
  options.nodes = 3;
  options.spares = 1;
  options.transfer_rate_bytes = 4 << 10;
  SmallWorld ring(options);
  std::map<Position, std::string> keys;
  for (int number = 0; number < kKeys; ++number) {
    const std::string key = std::to_string(number);
    keys[PositionOf(0, key, ring.world.keys())] = key;
    ASSERT_TRUE(ring.Set(0, key, std::string(4000, 'v')));
  }
  ring.world.Start(kJoiner);
  ring.Run(10'000);
  const auto damaged = ring.world.FlipRecord(kJoiner);
  ASSERT_TRUE(damaged.has_value());
  ASSERT_TRUE(ring.Set(0, keys.at(*damaged), "meets the damage"));
  ring.Run(10'000);
  const Node& joiner = ring.world.node(kJoiner);
  ASSERT_TRUE(joiner.cluster().ring().in_motion());
  EXPECT_TRUE(joiner.status().MayHaveLost());

  for (int node = 0; node <= kJoiner; ++node) {
    ring.world.Reconfigure(node, [](LiveOptions* live) { live->transfer_rate_bytes = 64 << 20; });
  }
  ring.Run(120'000);
  EXPECT_FALSE(joiner.cluster().ring().in_motion());
  EXPECT_FALSE(joiner.status().MayHaveLost());
}

}  // namespace
}  // namespace cartwheel::sim
