// DYN.SETTINGS lowers R only when every member has compared with its peers since W rose.
#include <gtest/gtest.h>

#include <variant>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(ALowerR, WaitsForTheRepairOfEveryMember) {
  SmallWorld ring(3);
  const auto sets = [&ring](const QuorumSettings& settings) {
    return std::holds_alternative<Done>(ring.Ask(0, {0, SettingsOperation{settings}}).result);
  };
  ASSERT_TRUE(sets({.w = 3}));
  ring.Run(20);
  for (int node = 0; node < 3; ++node) {
    EXPECT_FALSE(sets({.r = 1})) << "before the repair of node " << node;
    ring.Ask(node, {0, RepairOperation{}});
  }
  EXPECT_TRUE(sets({.r = 1}));
}

}  // namespace
}  // namespace cartwheel::sim
