// A round that finds a replica behind sends it the whole collection.
#include <gtest/gtest.h>

#include <string_view>

#include "storage/record.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(RoundRepair, AnAcknowledgedWriteBringsTheEventsBeforeIt) {
  WorldOptions options;
  options.nodes = 3;
  options.anti_entropy = false;
  SmallWorld ring(options);
  const Key key = {0, "set"};
  const Position position = PositionOf(key.db, key.bytes, ring.world.keys());
  const int home = ring.world.IndexOf(ring.world.node(0).ring().Replicas(position.slot)[0]);
  const auto add = [&](std::string_view member, uint8_t quorum) {
    ProgramOperation program = MakeProgram(key, {"sadd", "set", member});
    program.r = program.w = quorum;
    const Answer answer = ring.Ask(home, {0, std::move(program)});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
    ring.Run(20);
  };
  const auto swallow = [&](bool on) {
    for (const int step : {1, 2}) ring.world.network().Swallow(home, (home + step) % 3, on);
  };
  const auto version_at = [&](int node) {
    return ParseRecord(ring.world.engine(node % 3).Written(position))->version_hash;
  };
  add("a", 2);
  swallow(true);
  add("only at home", 1);
  swallow(false);
  ASSERT_NE(version_at(home), version_at(home + 1));
  add("c", 2);
  EXPECT_EQ(version_at(home), version_at(home + 1));
  EXPECT_EQ(version_at(home), version_at(home + 2));
}

}  // namespace
}  // namespace cartwheel::sim
