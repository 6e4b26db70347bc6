// When a comparison counts for a node that catches up (cluster/shared/catch_up.h).
#include <gtest/gtest.h>

#include "tests/unit/cluster/repair/replica_peers.h"

namespace cartwheel {
namespace {

// Otherwise the node might lose its power the next moment, while its source loses its disk.
TEST(CatchingUpTest, ANodeHasCaughtUpOnlyAfterASync) {
  ReplicaPeers peers;
  peers.Set(1, "k", "v");
  peers[2].engine.disk_is_late = true;
  peers.Repair(2, 1);
  peers.Run(2000);
  EXPECT_EQ(peers.Get(2, "k"), "v");
  EXPECT_FALSE(peers[2].context.catch_up.HasCompared(1));
  peers[2].engine.disk_is_late = false;
  peers.Run(100);
  EXPECT_TRUE(peers[2].context.catch_up.HasCompared(1));
}

TEST(CatchingUpTest, ALateSyncDoesNotCountAComparisonOfTheOldPlacement) {
  ReplicaPeers peers;
  peers.Set(1, "k", "v");
  peers[2].context.catch_up.Lose();
  peers[2].engine.disk_is_late = true;
  peers.Repair(2, 1);
  peers.Run(2000);
  ASSERT_EQ(peers.Get(2, "k"), "v");
  ++peers[2].state.placement_version;  // the peer refuses new comparisons
  peers[2].context.ring.emplace(peers[2].state);
  peers.Call(2, [&](const NodeStep& step) { peers[2].anti_entropy.OnPlacementChanged(step); });
  peers[2].engine.disk_is_late = false;
  peers.Run(100);
  EXPECT_FALSE(peers[2].context.catch_up.HasCompared(1));
}

}  // namespace
}  // namespace cartwheel
