// A node acknowledges a write in the place of replicas that it cannot reach. Meanwhile it still
// fetches the slot.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

constexpr int kLeaver = 0;
constexpr int kOther = 1;
constexpr int kMinter = 2;
constexpr int kGainer = 3;

TEST(StandIn, AWriteOutlivesOneDiskAfterTheOther) {
  SmallWorld ring(4);
  World& world = ring.world;
  // The gainer is the node that does not store the key yet.
  std::string key;
  Position position;
  for (int i = 0; key.empty(); ++i) {
    const std::string name = "key" + std::to_string(i);
    position = PositionOf(0, name, world.keys());
    if (!world.node(0).cluster().ring().Holds(position.slot, World::IdOf(kGainer))) key = name;
  }
  for (const int node : {kLeaver, kOther}) {
    world.network().Cut(node, kGainer, FaultKind::kTwoWayCut);
    world.network().Cut(kGainer, node, FaultKind::kTwoWayCut);
  }
  ring.Run(5000);
  ring.Begin(kLeaver, {0, LeaveOperation{}});
  ring.Run(5000);
  const Ring& known = world.node(kGainer).cluster().ring();
  ASSERT_EQ(known.phase(), MotionPhase::kFetch);
  ASSERT_TRUE(known.Holds(position.slot, World::IdOf(kGainer)));
  ASSERT_FALSE(known.HasFetched(position.slot, World::IdOf(kGainer)));

  ASSERT_TRUE(ring.Set(kGainer, key, "v"));
  world.Crash(kMinter, Loss::kAll);
  ring.Run(1000);
  world.Start(kMinter);
  ring.Run(20'000);
  EXPECT_TRUE(world.MayHaveLost(kMinter)) << "the write's other copy is with the gainer";

  world.network().Heal();
  for (int i = 0; i < 60 && world.MayHaveLost(kMinter); ++i) ring.Run(1000);
  EXPECT_FALSE(world.MayHaveLost(kMinter));
  EXPECT_FALSE(world.engine(kMinter).Written(position).empty());
  EXPECT_FALSE(world.engine(kGainer).Written(position).empty());
}

}  // namespace
}  // namespace cartwheel::sim
