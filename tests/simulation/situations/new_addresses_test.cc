// Nodes change their addresses, and links go silent. The ring is whole again within seconds.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// The parameter is the number of nodes.
class HealingRing : public testing::TestWithParam<int> {
 protected:
  HealingRing() : ring_(GetParam()) { CHECK(ring_.Set(0, "key", "value")); }

  void ExpectWholeInTenSeconds() {
    ring_.Run(10'000);
    EXPECT_EQ(world().broken(), std::nullopt);
    ASSERT_EQ(world().Unreached(), std::nullopt);
    for (int node = 0; node < GetParam(); ++node) EXPECT_EQ(ring_.Get(node, "key"), "value");
  }
  World& world() { return ring_.world; }

  SmallWorld ring_;
};
INSTANTIATE_TEST_SUITE_P(Nodes, HealingRing, testing::Values(2, 3, 5));

TEST_P(HealingRing, FollowsANodeToItsNewAddress) {
  world().Move(0);
  world().Start(0);
  EXPECT_NE(world().Unreached(), std::nullopt);
  ExpectWholeInTenSeconds();
}

TEST_P(HealingRing, FollowsTwoNodesThatSwapAddresses) {
  world().SwapAddresses(0, 1);
  world().Start(0);
  world().Start(1);
  ExpectWholeInTenSeconds();
}

TEST_P(HealingRing, FindsAllNodesAtNewAddressesThroughItsSeeds) {
  for (int node = 0; node < GetParam(); ++node) world().Move(node);
  world().UpdateSeeds();
  for (int node = 0; node < GetParam(); ++node) world().Start(node);
  ExpectWholeInTenSeconds();
}

TEST_P(HealingRing, ClosesSilentLinks) {
  for (int peer = 1; peer < GetParam(); ++peer) {
    world().network().Silence(0, peer);
    world().network().Silence(peer, 0);
  }
  ExpectWholeInTenSeconds();
  EXPECT_GT(world().hits().Of(FaultKind::kSilentLink), 0);
}

// The peer's own link still works, so the node hears the peer all the time.
TEST_P(HealingRing, ClosesALinkThatIsSilentForOneDiallerOnly) {
  world().network().Silence(0, 1);
  ring_.Run(10'000);
  const uint64_t swallowed = world().hits().Of(FaultKind::kSilentLink);
  ExpectWholeInTenSeconds();
  EXPECT_EQ(world().hits().Of(FaultKind::kSilentLink), swallowed);
}

}  // namespace
}  // namespace cartwheel::sim
