// Two sites with five replicas each write one key at the same time.
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "tests/simulation/programs.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(WideVotesInSites, AWriteOfAnotherSiteFailsNoClaimedRound) {
  constexpr int kNodes = 5;
  constexpr int kEach = 200;
  WorldOptions options;
  options.settings = {.n = kNodes, .r = 3, .w = 3};
  ShapeSites(2, kNodes, &options);
  SmallWorld ring(options);
  for (int node = kNodes; node < 2 * kNodes; ++node) ring.world.Start(node);
  ring.Run(30'000);
  ASSERT_EQ(WhySitesDiffer(ring.world), std::nullopt);

  const Key key = {0, "key"};
  for (int i = 0; i < 2 * kEach; ++i) {
    ring.Begin(i % 2 * kNodes, {0, MakeProgram(key, {"incr", "key"})});
    ring.Run(1 + i % 5);
  }
  ring.Run(5000);
  int answered = 0;
  for (const auto& [id, answer] : ring.Take())
    answered += std::holds_alternative<ProgramAnswer>(answer.result) ? 1 : 0;
  EXPECT_EQ(answered, 2 * kEach);
  const Answer sum = ring.Ask(0, {0, MakeProgram(key, {"get", "key"})});
  EXPECT_EQ(TextsOf(std::get<ProgramAnswer>(sum.result).outcome.reply).back(),
            std::to_string(2 * kEach));
}

}  // namespace
}  // namespace cartwheel::sim
