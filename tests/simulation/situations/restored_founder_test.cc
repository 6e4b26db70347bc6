// The first node of a ring with a strict database starts on an old copy of its directory.
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// By that copy, the second node is still fetching, and the first one votes alone.
TEST(ARestoredFounder, ServesNoStrictDatabaseBeforeItHearsItsGainer) {
  WorldOptions options;
  options.nodes = 1;
  options.spares = 1;
  options.settings.keys.together = {1, 15};
  options.strict = {1, 1};
  SmallWorld ring(options);
  World& world = ring.world;
  const auto count = [&ring]() -> std::string {
    const Answer answer = ring.Ask(0, {0, MakeProgram({1, "n"}, {"incr", "n"})}, 10'000);
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    return ran != nullptr ? TextOf(ran->outcome.reply) : "refused";
  };
  ASSERT_EQ(count(), "1");
  world.Start(1);
  while (world.node(0).cluster().state().members.size() == 1) ASSERT_TRUE(world.RunOne());
  world.CopyDisk(0);
  ring.Run(10'000);
  ASSERT_EQ(count(), "2");

  world.Crash(0, Loss::kSinceCopy);
  world.network().Cut(0, 1, FaultKind::kTwoWayCut);
  world.network().Cut(1, 0, FaultKind::kTwoWayCut);
  world.Start(0);
  ring.Run(5000);
  EXPECT_EQ(count(), "refused");
  world.network().Heal();
  ring.Run(10'000);
  EXPECT_EQ(count(), "3");
}

}  // namespace
}  // namespace cartwheel::sim
