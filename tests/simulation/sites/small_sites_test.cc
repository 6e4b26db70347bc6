// The rules of DYN.SITES COPIES, one by one.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/sites/site_copies.h"
#include "tests/simulation/sites/two_sites.h"

namespace cartwheel::sim {
namespace {

class SmallSites : public TwoSites {
 protected:
  explicit SmallSites(int nodes_of_b = 3) : TwoSites(nodes_of_b) {}

  std::string Copies(int site, int copies) { return Order(kA, CopiesOrder(site, copies)); }
  void GiveB(int copies) {
    ASSERT_EQ(Copies(1, copies), "done");
    Rest();
  }
  void SetN(uint8_t n) {
    ASSERT_EQ(Await(kA, {0, SettingsOperation{{0, 1, 1}}}), "done");
    ASSERT_EQ(Await(kA, {0, SettingsOperation{{n, 1, 1}}}), "done");
    Rest();
  }
  std::string Strict(bool force = false) { return Await(kA, {0, StrictOperation{1, true, force}}); }
  int RecordsInB(const std::string& key) {
    int records = 0;
    for (const int node : NodesOfSite(world_, 1)) records += HasRecord(node, key) ? 1 : 0;
    return records;
  }
  // The first replica of site b, in its last placement.
  int KeeperOf(const Key& key) {
    const Node& node = world_.node(kB);
    const NodeId keeper =
        node.cluster().ring().TargetSeats(node.keys().Place(key).slot).nodes.front();
    int index = kB;
    while (World::IdOf(index) != keeper) ++index;
    return index;
  }
  static void ExpectRefusal(const std::string& answer, const std::string& text) {
    EXPECT_NE(answer.find(text), std::string::npos) << answer;
  }
};

class SmallSitesOfOneNode : public SmallSites {
 protected:
  SmallSitesOfOneNode() : SmallSites(1) {}
};

TEST_F(SmallSitesOfOneNode, AJoiningSiteServesWithOneCopyAndGrowsLater) {
  EXPECT_EQ(Ask(kB, {"get", "old"}), "loading");
  for (const int copies : {2, 3}) ExpectRefusal(Copies(1, copies), "site b has 1: start more");
  for (const int copies : {0, 4, 7}) ExpectRefusal(Copies(1, copies), "between 1 and N=3");
  ExpectRefusal(Copies(2, 1), "no site has that name");
  GiveB(1);
  EXPECT_EQ(Ask(kB, {"get", "old"}), "v");
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 0, 2), "1");
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 0, 2), "2");
  EXPECT_EQ(Ask(kB, {"del", "n"}), "1");
  EXPECT_TRUE(RunUntil([this] { return !HasRecord(kA, "n") && !HasRecord(kB, "n"); }));
  for (const int node : {kB + 1, kB + 2}) world_.Start(node);
  Rest();
  EXPECT_EQ(RecordsInB("old"), 1);
  GiveB(3);
  EXPECT_EQ(RecordsInB("old"), 3);
}

TEST_F(SmallSites, SurplusCopiesStayUntilTheirHandOverAndTheChangeCanBeUndone) {
  world_.Pause(kB + 2, world_.now_us() + 20'000'000);
  ASSERT_EQ(Copies(1, 1), "done");
  ring_.Run(10'000);
  EXPECT_TRUE(world_.node(kB).cluster().ring().in_motion());
  EXPECT_EQ(RecordsInB("old"), 3);
  ASSERT_EQ(Copies(1, 3), "done");
  ring_.Run(2000);
  EXPECT_FALSE(world_.node(kB).cluster().ring().in_motion());
  ExpectRefusal(Copies(1, 1), "does not answer: start it");
  ring_.Run(10'000);
  Rest();
  GiveB(1);
  EXPECT_EQ(RecordsInB("old"), 1);
  for (int node = kB; node < 6; ++node) EXPECT_EQ(Ask(node, {"get", "old"}), "v");
}

TEST_F(SmallSites, OnlyASiteWithNCopiesFollowsARiseOfN) {
  GiveB(2);
  SetN(1);
  EXPECT_EQ(RecordsInB("old"), 1);
  SetN(3);
  EXPECT_EQ(RecordsInB("old"), 2);
  EXPECT_EQ(world_.node(kA).cluster().ring().n(), 3);
  SetN(2);
  GiveB(2);
  SetN(3);
  EXPECT_EQ(RecordsInB("old"), 3);
}

// After the rise, a read of two replicas would miss a write that only the first one has.
TEST_F(SmallSites, WhileCopiesRiseAFarWriteNeedsWOfTheNextReplicas) {
  GiveB(1);
  const int keeper = KeeperOf({0, "k"});
  for (int node = kB; node < 6; ++node) {
    if (node != keeper) world_.Pause(node, world_.now_us() + 20'000'000);
  }
  ASSERT_EQ(Copies(1, 3), "done");
  ASSERT_TRUE(RunUntil([&] { return world_.node(keeper).cluster().ring().in_motion(); }));
  EXPECT_EQ(Ask(kA, {"incr", "k"}, 0, 2), "no quorum S");
}

TEST_F(SmallSites, AHomeSiteDoesNotMoveWithoutItsOnlyCopy) {
  GiveB(1);
  ASSERT_EQ(Home(kA, "b"), "done");
  const int keeper = KeeperOf({1, "lock"});
  ring_.Run(1000);
  ASSERT_EQ(Ask(keeper, {"setnx", "lock", "mine"}, 1), "1");
  world_.Crash(keeper, Loss::kNothing);
  ring_.Run(5000);
  ring_.Begin(kA, {0, SitesOperation{SiteChange::kHome, "a", {}, 1}});
  ring_.Run(10'000);
  EXPECT_TRUE(world_.node(kA).cluster().state().home_sites.at(1).is_closed);
  world_.Start(keeper);
  Rest();
  EXPECT_EQ(Ask(kA, {"setnx", "lock", "yours"}, 1), "0");
}

TEST_F(SmallSites, AStrictDatabaseMovesThereOnlyByForceAndLosesNothing) {
  ASSERT_EQ(Home(kA, "a"), "done");
  ASSERT_EQ(Strict(), "done");
  ExpectRefusal(Copies(0, 2), "home site of strict database 1");
  ExpectRefusal(Home(kA, "b", true), "FORCE needs DYN.SITES AWAY a");
  GiveB(2);
  ExpectRefusal(Home(kA, "b"), "site b keeps 2 of N=3 copies");
  ASSERT_EQ(Ask(kA, {"set", "n", "0"}, 1), "OK");  // waits for the election after the motion
  ring_.Begin(kA, {0, SitesOperation{SiteChange::kHome, "b", {}, 1, true}});
  ASSERT_TRUE(
      RunUntil([this] { return world_.node(kA).cluster().state().home_sites.at(1).site == 1; }, 1));
  EXPECT_EQ(world_.node(kA).cluster().state().home_sites.at(1).voting_site, 0);
  for (int i = 1; i <= 100; ++i) ASSERT_EQ(Ask(kA, {"incr", "n"}, 1), std::to_string(i));
  Rest();
  EXPECT_EQ(world_.node(kA).cluster().state().home_sites.at(1), HomeSite{1});
  ExpectRefusal(Copies(1, 1), "home site of strict database 1");
  GiveB(3);
  EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "100");
}

TEST_F(SmallSites, ADatabaseBecomesStrictThereOnlyByForce) {
  GiveB(1);
  ASSERT_EQ(Home(kA, "b"), "done");
  ExpectRefusal(Strict(), "site b keeps 1 of N=3 copies");
  ASSERT_EQ(Strict(true), "done");
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1, 2), "1");
}

TEST_F(SmallSites, SurplusStrictCopiesStayWhileTheHomeSiteIsAway) {
  ASSERT_EQ(Home(kA, "a"), "done");
  ASSERT_EQ(Strict(), "done");
  ASSERT_EQ(Ask(kA, {"incr", "n"}, 1, 2), "1");
  Rest();
  ASSERT_EQ(Order(kB, CopiesOrder(1, 2)), "done");
  for (int node = kA; node < kB; ++node) world_.Crash(node, Loss::kNothing);
  Cut();
  ASSERT_EQ(Order(kB, {.change = SiteChange::kAway, .site = "a", .force = true}), "done");
  ring_.Run(10'000);
  EXPECT_TRUE(world_.node(kB).cluster().ring().in_motion());
  ExpectRefusal(Order(kB, CopiesOrder(1, 1)), "may be the latest");
  ExpectRefusal(Order(kB, CopiesOrder(0, 3)), "site a is away");
  ASSERT_EQ(Home(kB, "b", true), "done");
  EXPECT_TRUE(RunUntil([this] { return !world_.node(kB).cluster().ring().in_motion(); }));
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "2");
}

}  // namespace
}  // namespace cartwheel::sim
