// All members come to have the same users, whatever has happened to them and their links.
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "cluster/users/ring_users.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

using UsersState = RingUsers::State;

class RingWithUsers : public SmallWorld {
 public:
  explicit RingWithUsers(uint64_t seed = 1, int nodes = 3) : SmallWorld(OptionsFor(seed, nodes)) {}

  RingUsers& At(int node) const { return *world.node(node).services().users; }
  void Change(int node, const std::string& name, std::optional<std::string> rules) {
    At(node).Change({{name, std::move(rules)}}, world.NowOf(node).wall_ms);
    Ask(node, {0, UsersOperation{}});
  }
  std::optional<std::string> RulesAt(int node, const std::string& name) const {
    const auto found = At(node).table().find(name);
    if (found == At(node).table().end() || found->second.is_deleted()) return std::nullopt;
    return found->second.rules;
  }
  void Isolate(int node) {
    for (int other = 0; other < world.size(); ++other) {
      if (other == node) continue;
      world.network().Cut(node, other, FaultKind::kTwoWayCut);
      world.network().Cut(other, node, FaultKind::kTwoWayCut);
    }
  }
  // Nodes 0 and 1 of four remain.
  void ForceTwo() {
    for (const int node : {2, 3}) {
      world.GoForGood(node);
      world.Crash(node, Loss::kAll);
    }
    Run(5000);
    Ask(0, {0, RemoveOperation{{World::IdOf(2), World::IdOf(3)}, true}});
    Run(5000);
  }
  // Each node starts as one that is new in its ring, and has one user from before.
  void RestartAsNew(const std::map<int, std::string>& users) {
    for (const auto& [node, name] : users) {
      At(node).Seed({{name, "on"}});
      CHECK(At(node).Restore(std::string(1, '\1')));
      Begin(node, {0, UsersOperation{}});  // the node stores its image
      world.Crash(node, Loss::kNothing);
    }
    for (const auto& [node, name] : users) world.Start(node);
  }
  // Returns the milliseconds until the node stops comparing.
  int Settle(int node) {
    int waited = 0;
    for (; At(node).state() < UsersState::kLacking && waited < 20'000; ++waited) Run(1);
    return waited;
  }

 private:
  static WorldOptions OptionsFor(uint64_t seed, int nodes) {
    WorldOptions options;
    options.nodes = nodes;
    options.spares = 1;
    options.seed = seed;
    options.shares_users = true;
    return options;
  }
};

TEST(RingUsersTest, AChangeIsStoredOnAllNodesBeforeItsAnswer) {
  RingWithUsers ring;
  ring.Change(0, "app", "on");
  for (int node = 0; node < 3; ++node) ring.world.Crash(node, Loss::kNothing);
  ring.world.Start(2);
  EXPECT_EQ(ring.RulesAt(2, "app"), "on");
}

TEST(RingUsersTest, ANodeThatWasAwayKnowsADeletionBeforeItLetsAnybodyIn) {
  RingWithUsers ring;
  ring.Change(0, "app", "on");
  ring.world.Crash(2, Loss::kNothing);
  ring.Change(1, "app", std::nullopt);
  ring.world.Start(2);
  EXPECT_EQ(ring.At(2).state(), UsersState::kComparing);
  EXPECT_LT(ring.Settle(2), 100);
  EXPECT_EQ(ring.At(2).state(), UsersState::kKnown);
  EXPECT_EQ(ring.RulesAt(2, "app"), std::nullopt);
}

TEST(RingUsersTest, ANodeThatReachesNobodyUsesItsOwnCopy) {
  RingWithUsers ring;
  ring.Change(0, "app", "on");
  ring.world.Crash(2, Loss::kNothing);
  ring.Isolate(2);
  ring.world.Start(2);
  EXPECT_LE(ring.Settle(2), 2010);
  EXPECT_EQ(ring.At(2).state(), UsersState::kKnown);
  EXPECT_EQ(ring.RulesAt(2, "app"), "on");
}

TEST(RingUsersTest, AJoinerHasTheUsersOnceItKnowsThem) {
  RingWithUsers ring;
  ring.Change(0, "app", "on");
  ring.world.Start(3);
  EXPECT_EQ(ring.At(3).state(), UsersState::kNoRing);
  ring.Settle(3);
  EXPECT_EQ(ring.At(3).state(), UsersState::kKnown);
  EXPECT_EQ(ring.At(3).table(), ring.At(0).table());
}

TEST(RingUsersTest, OfChangesOnBothSidesOfACutTheLaterWinsAndADeletionBeatsIt) {
  RingWithUsers ring;
  ring.Change(0, "changed", "old");
  ring.Change(0, "deleted", "old");
  ring.Isolate(2);
  ring.Change(0, "changed", "earlier");
  ring.Change(0, "deleted", std::nullopt);
  ring.Change(2, "changed", "later");
  ring.Change(2, "deleted", "later");
  ring.world.network().Heal();
  ring.Run(10'000);
  for (int node = 0; node < 3; ++node) {
    EXPECT_EQ(ring.RulesAt(node, "changed"), "later");
    EXPECT_EQ(ring.RulesAt(node, "deleted"), std::nullopt);
  }
  ring.Change(2, "deleted", "anew");
  EXPECT_EQ(ring.RulesAt(0, "deleted"), "anew");
}

TEST(RingUsersTest, AUserOfTheOptionsLosesAgainstEveryChange) {
  RingWithUsers ring;
  ring.Isolate(2);
  ring.Change(0, "app", "changed");
  ring.At(2).Seed({{"app", "of the options"}});
  ring.world.network().Heal();
  ring.Run(10'000);
  EXPECT_EQ(ring.RulesAt(2, "app"), "changed");
}

TEST(RingUsersTest, TheSurvivorsOfAForcedRemovalKeepTheirUsers) {
  RingWithUsers ring(1, 4);
  ring.Change(0, "app", "on");
  ring.ForceTwo();
  for (const int node : {0, 1}) {
    EXPECT_EQ(ring.At(node).state(), UsersState::kKnown);
    EXPECT_EQ(ring.RulesAt(node, "app"), "on");
  }
}

// Release 0.2.0 leaves the survivors so, and every node that joins them.
TEST(RingUsersTest, IfAllMembersAreNewTheUsersOfTheSurvivorsHold) {
  RingWithUsers ring(1, 4);
  ring.ForceTwo();
  ring.world.Start(4);
  ring.Run(10'000);
  ring.RestartAsNew({{0, "first"}, {1, "second"}, {4, "stranger"}});
  ring.Run(3000);
  for (const int node : {0, 1, 4}) {
    EXPECT_EQ(ring.At(node).state(), UsersState::kKnown);
    EXPECT_EQ(ring.RulesAt(node, "first"), "on");
    EXPECT_EQ(ring.RulesAt(node, "second"), "on");
    EXPECT_EQ(ring.RulesAt(node, "stranger"), std::nullopt);
  }
}

TEST(RingUsersTest, NewMembersWaitForOneThatIsDownAndNameIt) {
  RingWithUsers ring;
  ring.world.Crash(2, Loss::kNothing);
  ring.RestartAsNew({{0, "own"}, {1, "own"}});
  ring.Run(30'000);
  EXPECT_EQ(ring.At(0).state(), UsersState::kLacking);
  EXPECT_NE(ring.At(0).WhyLacking().find("from 10.0.0.3:7002;"), std::string::npos);
}

TEST(RingUsersTest, AResetAlsoUndoesTheChangesThatItsNodeHasMissed) {
  RingWithUsers ring;
  ring.Change(0, "admin", "forgotten");
  ring.Change(0, "known", "on");
  ring.Isolate(2);
  ring.Change(0, "admin", std::nullopt);
  ring.Change(0, "missed", "on");
  ring.Run(1000);
  ring.At(2).Reset({{"admin", "fresh"}}, ring.world.NowOf(2).wall_ms);
  ring.Ask(2, {0, UsersOperation{}});
  ring.world.network().Heal();
  ring.Run(10'000);
  ring.Change(1, "later", "on");
  for (int node = 0; node < 3; ++node) {
    EXPECT_EQ(ring.RulesAt(node, "admin"), "fresh");
    EXPECT_EQ(ring.RulesAt(node, "known"), std::nullopt);
    EXPECT_EQ(ring.RulesAt(node, "missed"), std::nullopt);
    EXPECT_EQ(ring.RulesAt(node, "later"), "on");
    EXPECT_EQ(ring.At(node).table(), ring.At(0).table());
  }
}

TEST(RingUsersTest, AfterRandomFaultsAllNodesHaveTheGreatestEntriesAndFallSilent) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    RingWithUsers ring(seed);
    Random random(seed);
    UserTable greatest;
    for (int round = 0; round < 30; ++round) {
      const int node = static_cast<int>(random.Below(3));
      if (random.Chance(1, 5)) ring.Isolate(node);
      if (random.Chance(1, 5)) ring.world.network().Heal();
      if (random.Chance(1, 5)) {
        ring.world.Crash(node, Loss::kNothing);
        ring.world.Start(node);
        ring.Settle(node);
      }
      const std::string name = std::to_string(random.Below(4));
      const bool deletes = ring.RulesAt(node, name) && random.Chance(1, 3);
      ring.At(node).Change({{name, deletes ? std::nullopt : std::optional(std::to_string(round))}},
                           ring.world.NowOf(node).wall_ms);
      greatest[name] = std::max(greatest[name], ring.At(node).table().at(name));
      ring.Ask(node, {0, UsersOperation{}});
    }
    ring.world.network().Heal();
    ring.Run(10'000);
    for (int node = 0; node < 3; ++node) {
      EXPECT_EQ(ring.At(node).table(), greatest) << "seed " << seed;
      EXPECT_EQ(ring.At(node).NextDeadline(), INT64_MAX) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace cartwheel::sim
