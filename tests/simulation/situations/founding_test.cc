// The only seed of a node is a name, and the look-up finds the node itself.
#include <gtest/gtest.h>

#include "cluster/node/node.h"
#include "tests/simulation/world/sim_engine.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// No frame arrives here, so the node's first step with a ring is a tick.
TEST(NodeBehindAName, FoundsItsRingInATick) {
  NodeOptions options;
  options.id = options.self.id = 1;
  options.self.host = "10.0.0.1";
  options.self.port = 7000;
  options.self.bus_port = 17000;
  options.seeds = {{"ring.example", 17000}};
  SimEngine engine(SyncPolicy::kEverySecond);
  Effects effects;
  Now now;
  now.mono_us = kSecond;
  now.wall_ms = kWall;
  const auto node = Node::Start(options, &engine, "", now, &effects).value();
  ASSERT_FALSE(node->cluster().ready());
  node->Tell(LookedUp{now, {"ring.example", {"10.0.0.1"}}});
  node->Step(now, Tick{}, &effects);
  ASSERT_TRUE(node->cluster().ready());
  EXPECT_EQ(node->cluster().ring().Replicas(0).size(), 1);
}

}  // namespace
}  // namespace cartwheel::sim
