// The homes of strict databases spread over their replicas.
#include "tests/simulation/strict/spread_homes.h"

#include <gtest/gtest.h>

#include "cluster/messages/strict_messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/sites/two_sites.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

using HomesByNode = std::vector<size_t>;

// Three nodes, whose databases from 1 on are strict.
class SpreadRing : public SmallWorld {
 public:
  static WorldOptions With(uint32_t databases) {
    WorldOptions options;
    options.nodes = 3;
    options.sync = SyncPolicy::kAlways;
    options.settings.partitions = 16;
    options.strict = options.settings.keys.together = {1, databases};
    return options;
  }
  explicit SpreadRing(const WorldOptions& options = With(3)) : SmallWorld(options) {}

  HomesByNode Homes() const { return strict::CountHomes(world); }
  int HomeOf(uint32_t db) const {
    return world.IndexOf(world.node(0).status().StrictDatabases().at(db - 1).home);
  }
  void Restart(int node) {
    world.End(node);
    while (world.IsUp(node)) Run(10);
    Run(500);
    world.Start(node);
    Run(2000);
  }
  // Returns the node that has lost its database.
  int RestartHomeOf(uint32_t db) {
    const int node = HomeOf(db);
    Restart(node);
    return node;
  }
  std::string Send(int node, uint32_t db, const std::vector<std::string_view>& words) {
    const Answer answer = Ask(node, {0, MakeProgram({db, "n"}, words)}, 8000);
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    return ran != nullptr ? TextOf(ran->outcome.reply) : "failed";
  }
  bool Choose(uint32_t db, int node) {
    const StrictOperation move{.db = db, .home = World::IdOf(node)};
    return std::holds_alternative<Done>(Ask((node + 1) % 3, {0, move}).result);
  }
};

TEST(SpreadHomes, SixteenLieEvenlyAlsoAfterARollingRestart) {
  SpreadRing ring(SpreadRing::With(16));
  EXPECT_EQ(ring.Homes(), (HomesByNode{6, 5, 5}));
  for (int node = 0; node < 3; ++node) ring.Restart(node);
  ring.Run(7000);
  EXPECT_EQ(ring.Homes().back(), 0U);
  const int64_t end_us = ring.world.now_us() + 3'000'000;
  for (int count = 1; ring.world.now_us() < end_us; ++count) {
    for (uint32_t db = 1; db <= 16; ++db)
      ASSERT_EQ(ring.Send(count % 3, db, {"incr", "n"}), std::to_string(count));
  }
  EXPECT_EQ(ring.Homes(), (HomesByNode{6, 5, 5}));
}

TEST(SpreadHomes, NoHomeMovesIfThatEvensNothingOut) {
  SpreadRing ring(SpreadRing::With(1));
  ring.RestartHomeOf(1);
  const int home = ring.HomeOf(1);
  ring.Run(15'000);
  EXPECT_EQ(ring.HomeOf(1), home);
}

TEST(SpreadHomes, AnOperatorsChoiceLastsUntilThatNodeRestarts) {
  SpreadRing ring;
  const int wanted = ring.RestartHomeOf(1);
  const int chosen = ring.HomeOf(1);
  for (uint32_t db = 1; db <= 3; ++db) EXPECT_TRUE(ring.Choose(db, chosen));
  const uint64_t elections = ring.world.node(chosen).status().counters().strict_elections;
  ring.Run(15'000);
  EXPECT_EQ(ring.world.node(chosen).status().counters().strict_elections, elections);
  EXPECT_EQ(ring.Homes(), (HomesByNode{3, 0, 0}));
  for (const int node : {wanted, 3 - wanted - chosen}) ring.world.Crash(node, Loss::kNothing);
  ring.Run(3000);
  for (const int node : {wanted, 3 - wanted - chosen}) ring.world.Start(node);
  ring.Run(15'000);
  EXPECT_EQ(ring.Homes(), (HomesByNode{3, 0, 0}));
  ring.Restart(chosen);
  ring.Run(12'000);
  EXPECT_EQ(ring.Homes(), (HomesByNode{1, 1, 1}));
}

TEST(SpreadHomes, ANodeThatGaveWayGetsNoHomeUntilAnOperatorChoosesIt) {
  SpreadRing ring(SpreadRing::With(6));
  const int sick = ring.HomeOf(1);
  ring.world.HangSyncs(sick, ring.world.now_us() + 4'000'000);
  EXPECT_EQ(ring.Send((sick + 1) % 3, 1, {"incr", "n"}), "1");
  ring.Run(30'000);
  EXPECT_EQ(ring.Homes().back(), 0U);
  EXPECT_TRUE(ring.Choose(1, sick));
  ring.Run(12'000);
  EXPECT_EQ(ring.Homes(), (HomesByNode{2, 2, 2}));
}

TEST(SpreadHomes, AHomeWaitsForRoomAndForAllVoters) {
  SpreadRing ring;
  const int wanted = ring.RestartHomeOf(1);
  const int third = 3 - wanted - ring.HomeOf(1);
  ring.world.SetFull(wanted, true);
  ring.Run(12'000);
  EXPECT_NE(ring.HomeOf(1), wanted);
  ring.world.SetFull(wanted, false);
  ring.world.Pause(third, ring.world.now_us() + 8'000'000);
  ring.Run(16'000);
  EXPECT_NE(ring.HomeOf(1), wanted);
  ring.Run(5000);
  EXPECT_EQ(ring.Homes(), (HomesByNode{1, 1, 1}));
}

TEST(SpreadHomes, ASecondTryWaitsTwiceAsLong) {
  SpreadRing ring;
  const int wanted = ring.RestartHomeOf(1);
  ring.Run(10'000);
  ASSERT_EQ(ring.RestartHomeOf(1), wanted);
  ring.Run(16'000);
  EXPECT_NE(ring.HomeOf(1), wanted);
  ring.Run(4000);
  EXPECT_EQ(ring.HomeOf(1), wanted);
}

TEST(SpreadHomes, CallsGoOnIfTheWantedDiskHangsJustThen) {
  SpreadRing ring;
  const int wanted = ring.RestartHomeOf(1);
  const int home = ring.HomeOf(1);
  ring.Run(7600);
  ring.world.HangSyncs(wanted, ring.world.now_us() + 60'000'000);
  for (int count = 1; count <= 30; ++count, ring.Run(100))
    ASSERT_EQ(ring.Send(home, 1, {"incr", "n"}), std::to_string(count));
  EXPECT_EQ(ring.HomeOf(1), home);
}

TEST(SpreadHomes, AHomeFirstDeliversAReplyThatNoBatchHas) {
  SpreadRing ring;
  const int wanted = ring.RestartHomeOf(1);
  const std::string large(Bytes::kLarge + 1, 'x');
  EXPECT_EQ(ring.Send(wanted, 1, {"set", "n", large}), "OK");
  ring.Run(7000);
  const int64_t until_us = ring.world.now_us() + 1'500'000;
  ring.world.set_tamper([&](Delivery* delivery) {
    if (delivery->Is(CallsResponse::kType) && ring.world.now_us() < until_us) delivery->Lose();
  });
  EXPECT_EQ(ring.Send(wanted, 1, {"getdel", "n"}).size(), large.size());
  ring.Run(22'000);
  EXPECT_EQ(ring.HomeOf(1), wanted);
}

using SpreadHomesInSites = TwoSites;

TEST_F(SpreadHomesInSites, AHomeStaysWhileWritesWaitForOtherSites) {
  for (uint32_t db = 1; db <= 3; ++db) {
    ASSERT_EQ(Order(kA, {SiteChange::kHome, "a", {}, db}), "done");
    ASSERT_EQ(Await(kA, {0, StrictOperation{db, true}}), "done");
  }
  const int wanted = world_.IndexOf(world_.node(kA).status().StrictDatabases().at(0).home);
  world_.Crash(wanted, Loss::kNothing);
  ring_.Run(1000);
  world_.Start(wanted);
  const int64_t end_us = world_.now_us() + 13'000'000;
  for (int count = 1; world_.now_us() < end_us; ++count)
    ASSERT_EQ(Ask(kB, {"incr", "n"}, 1, 2), std::to_string(count));
  EXPECT_EQ(strict::CountHomes(world_), (HomesByNode{2, 1, 0, 0, 0, 0}));
  ring_.Run(12'000);
  EXPECT_EQ(strict::CountHomes(world_), (HomesByNode{1, 1, 1, 0, 0, 0}));
}

}  // namespace
}  // namespace cartwheel::sim
