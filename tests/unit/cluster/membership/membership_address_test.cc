// Seeds that are names, nodes that replace a member, and members that change their addresses.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/cluster/membership/membership_cluster.h"

namespace cartwheel {
namespace {

constexpr uint16_t kBusPort = 17000;

std::string HostOf(NodeId machine) { return "10.0.1." + std::to_string(machine); }

// Node `id` has a machine of its own. Its only seed is the name "ring".
Cluster::Node& AddBehindName(Cluster& cluster, NodeId id, NodeId machine) {
  Cluster::Node& node = cluster.Add(id, {});
  node.options.self.host = HostOf(machine);
  node.options.self.bus_port = kBusPort;
  node.options.seeds = {{"ring", kBusPort}};
  return node;
}

void NameMachines(Cluster& cluster, const std::vector<NodeId>& machines) {
  std::vector<std::string> hosts;
  hosts.reserve(machines.size());
  for (const NodeId machine : machines) hosts.push_back(HostOf(machine));
  cluster.SetName("ring", hosts);
}

void MakeThreeBehindName(Cluster& cluster) {
  NameMachines(cluster, {3, 2, 1});
  for (NodeId id = 1; id <= 3; ++id) AddBehindName(cluster, id, id);
  for (NodeId id = 1; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(10'000);
  ASSERT_TRUE(cluster.OneRing({1, 2, 3}));
}

bool IsReady(Cluster& cluster, NodeId id) { return cluster[id].membership->ready(); }

TEST(NamedSeeds, TheLowestIdBehindOneNameFounds) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Cluster cluster(seed);
    cluster.SetLossPercent(seed % 4 * 10);
    MakeThreeBehindName(cluster);
    EXPECT_EQ(cluster[3].state().history.back().proposer, 1U) << seed;
    EXPECT_EQ(cluster[2].Count("made a ring") + cluster[3].Count("made a ring"), 0) << seed;
  }
}

TEST(NamedSeeds, ASilentAddressIsAwaitedAndOneThatRefusesIsSkipped) {
  Cluster cluster;
  NameMachines(cluster, {1, 2, 3});
  for (NodeId id = 2; id <= 3; ++id) AddBehindName(cluster, id, id);
  for (NodeId id = 2; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(60'000);
  EXPECT_FALSE(IsReady(cluster, 2) || IsReady(cluster, 3));
  EXPECT_TRUE(cluster[2].Logged("10.0.1.1:17000 (no answer)"));
  cluster.SetRefusing({HostOf(1), kBusPort});
  cluster.Run(5'000);
  EXPECT_TRUE(cluster.OneRing({2, 3}));
  AddBehindName(cluster, 1, 1);
  cluster.Boot(1);
  cluster.Run(5'000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
}

void BootLoading(Cluster& cluster, NodeId id) {
  cluster.Boot(id);
  cluster[id].membership->SetLoads(true);
}

LoadVerdict VerdictOf(Cluster& cluster, NodeId id) {
  return cluster[id].membership->JudgeLoad(cluster.now().mono_us);
}

// Node 1 founds the ring, refuses the others during its first load, and dies.
void LoseLoadingFounder(Cluster& cluster) {
  NameMachines(cluster, {1, 2, 3});
  for (NodeId id = 1; id <= 3; ++id) cluster.SetRefusing(AddBehindName(cluster, id, id).address());
  BootLoading(cluster, 1);
  for (NodeId id = 2; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(3'000);
  ASSERT_TRUE(cluster.OneRing({1}));
  EXPECT_TRUE(cluster[2].membership->WhyWaiting(cluster.now().mono_us).ends_with(kFounderLoads));
  cluster.Crash(1);
  cluster.Run(10'000);
}

TEST(NamedSeeds, NodesThatARingHasRefusedFoundNoOtherWhileItIsDown) {
  Cluster cluster;
  LoseLoadingFounder(cluster);
  EXPECT_TRUE(cluster[2].Logged("10.0.1.1:17000 had a ring: start that node"));
  for (NodeId id = 2; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(10'000);
  EXPECT_FALSE(IsReady(cluster, 2) || IsReady(cluster, 3));
  cluster.Boot(1);
  cluster.Run(10'000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
}

TEST(NamedSeeds, RefusedNodesGoOnIfTheFounderReturnsEmpty) {
  Cluster cluster;
  LoseLoadingFounder(cluster);
  AddBehindName(cluster, 9, 1);
  cluster.Boot(9);
  cluster.Run(20'000);
  EXPECT_TRUE(cluster.OneRing({2, 3, 9}));
}

TEST(NamedSeeds, AFounderThatStillLoadsGivesWayToARingThatServes) {
  Cluster cluster;
  LoseLoadingFounder(cluster);
  cluster[2].options.bootstrap = true;
  cluster.Boot(2);
  cluster.Run(5'000);
  ASSERT_TRUE(cluster.OneRing({2, 3}));
  BootLoading(cluster, 1);
  EXPECT_EQ(VerdictOf(cluster, 1), LoadVerdict::kWait);
  cluster.Run(3'000);
  EXPECT_EQ(VerdictOf(cluster, 1), LoadVerdict::kGiveWay);
}

TEST(NamedSeeds, OfTwoFoundersThatLoadOneGoesOn) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Cluster cluster(seed);
    NameMachines(cluster, {1, 2});
    for (NodeId id = 1; id <= 2; ++id)
      cluster.SetRefusing(AddBehindName(cluster, id, id).address());
    for (NodeId id = 1; id <= 2; ++id) {
      BootLoading(cluster, id);
      cluster.Run(2'000);
      ASSERT_TRUE(cluster.OneRing({id}));
      cluster.Crash(id);
    }
    for (NodeId id = 1; id <= 2; ++id) BootLoading(cluster, id);
    cluster.Run(10'000);
    const NodeId first = cluster[1].state().ring_id < cluster[2].state().ring_id ? 1 : 2;
    EXPECT_EQ(VerdictOf(cluster, first), LoadVerdict::kWait) << seed;
    EXPECT_EQ(VerdictOf(cluster, 3 - first), LoadVerdict::kGiveWay) << seed;
    cluster.Crash(3 - first);
    cluster.Run(6'000);
    EXPECT_EQ(VerdictOf(cluster, first), LoadVerdict::kGoOn) << seed;
  }
}

TEST(NamedSeeds, ASeedWithOnlyARefusingAddressIsAwaited) {
  Cluster cluster;
  cluster.SetRefusing(Cluster::AddressOf(2));
  cluster.Add(1, {1, 2});
  cluster.Boot(1);
  cluster.Run(60'000);
  EXPECT_FALSE(IsReady(cluster, 1));
  EXPECT_TRUE(cluster[1].Logged("it refuses connections"));
}

TEST(NamedSeeds, ANameThatDoesNotResolveIsAwaited) {
  Cluster cluster;
  NameMachines(cluster, {});
  cluster.Add(1, {1}).options.seeds.push_back({"ring", kBusPort});
  cluster.Boot(1);
  cluster.Run(60'000);
  EXPECT_FALSE(IsReady(cluster, 1));
  EXPECT_TRUE(cluster[1].Logged("ring:17000 (does not resolve: no such name)"));
}

TEST(NamedSeeds, NodesThatStartAtAnyTimesMakeOneRing) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Cluster cluster(seed);
    Random random(seed);
    NameMachines(cluster, {1, 2, 3});
    for (NodeId id = 1; id <= 3; ++id)
      cluster.SetRefusing(AddBehindName(cluster, id, id).address());
    for (NodeId i = 0; i < 3; ++i) {
      const NodeId id = 1 + (seed + i * (1 + seed / 3 % 2)) % 3;
      cluster.Boot(id);
      cluster.Run(static_cast<int64_t>(random.Below(12)));
    }
    cluster.Run(10'000);
    EXPECT_TRUE(cluster.OneRing({1, 2, 3})) << seed;
  }
}

TEST(Replacing, TheWipedOnlySeedFoundsNoRingAndIsFoundByTheMembers) {
  Cluster cluster;
  for (NodeId id = 1; id <= 3; ++id) cluster.Add(id, {1});
  for (NodeId id = 1; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(10'000);
  const uint64_t ring = cluster[2].state().ring_id;
  cluster.Lose(1);
  Cluster::Node& wiped = cluster.Add(4, {1});
  wiped.options.self.bus_port = Cluster::AddressOf(1).port;
  wiped.options.replaces = 1;
  cluster.Boot(4);
  EXPECT_FALSE(IsReady(cluster, 4));
  cluster.Run(10'000);
  EXPECT_TRUE(cluster.OneRing({2, 3, 4}));
  EXPECT_EQ(cluster[4].state().ring_id, ring);
}

TEST(Replacing, FoundsNoRingWithoutSeedsOrWithBootstrap) {
  for (const bool bootstrap : {false, true}) {
    Cluster cluster;
    Cluster::Node& node = cluster.Add(1, {});
    node.options.replaces = 9;
    node.options.bootstrap = bootstrap;
    cluster.Boot(1);
    cluster.Run(60'000);
    EXPECT_FALSE(IsReady(cluster, 1));
    EXPECT_TRUE(cluster[1].Logged("`replace` founds no ring"));
  }
}

TEST(Replacing, AnEmptiedCacheNodeTakesThePlaceAtItsAddress) {
  Cluster cluster;
  MakeThreeBehindName(cluster);
  cluster.Lose(3);
  AddBehindName(cluster, 4, 3).options.programs.in_memory = true;
  cluster.Boot(4);
  cluster.Run(10'000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 4}));
}

TEST(Replacing, WithoutAMajorityAnEmptiedCacheNodeNamesTheWayOut) {
  Cluster cluster;
  MakeThreeBehindName(cluster);
  cluster.Lose(2);
  cluster.Lose(3);
  AddBehindName(cluster, 4, 3).options.programs.in_memory = true;
  cluster.Boot(4);
  cluster.Run(60'000);
  EXPECT_FALSE(IsReady(cluster, 4));
  EXPECT_TRUE(cluster[4].Logged("FORCE"));
}

TEST(Replacing, EmptiedCacheNodesThatWaitMakeANewRingWhenTheLastMemberIsEmptiedToo) {
  for (NodeId last = 1; last <= 3; ++last) {
    Cluster cluster;
    MakeThreeBehindName(cluster);
    const auto start_emptied = [&cluster](NodeId machine) {
      cluster.Lose(machine);
      AddBehindName(cluster, machine + 3, machine).options.programs.in_memory = true;
      cluster.Boot(machine + 3);
    };
    start_emptied(last % 3 + 1);
    start_emptied((last + 1) % 3 + 1);
    cluster.Run(20'000);
    start_emptied(last);
    cluster.Run(20'000);
    EXPECT_TRUE(cluster.OneRing({4, 5, 6})) << last;
  }
}

// Restarts node i on machines[i - 1]. The name follows.
void ExpectToHealAfterMove(const std::vector<NodeId>& machines) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Cluster cluster(seed);
    MakeThreeBehindName(cluster);
    for (NodeId id = 1; id <= 3; ++id) cluster.Crash(id);
    NameMachines(cluster, machines);
    for (NodeId id = 1; id <= 3; ++id) {
      cluster[id].options.self.host = HostOf(machines[id - 1]);
      cluster.Boot(id);
    }
    cluster.Run(10'000);
    ASSERT_TRUE(cluster.OneRing({1, 2, 3})) << seed;
    for (NodeId id = 1; id <= 3; ++id) {
      EXPECT_EQ(cluster[1].state().Find(id)->host, HostOf(machines[id - 1])) << seed;
    }
  }
}

TEST(NewAddresses, AllMembersMove) { ExpectToHealAfterMove({4, 5, 6}); }
TEST(NewAddresses, TwoMembersSwap) { ExpectToHealAfterMove({2, 1, 3}); }
TEST(NewAddresses, EachMemberTakesTheNextOnesAddress) { ExpectToHealAfterMove({2, 3, 1}); }

TEST(NewAddresses, AMemberTakesThatOfALostOneWhoseSuccessorTakesTheMembers) {
  Cluster cluster;
  MakeThreeBehindName(cluster);
  cluster.Lose(3);
  cluster.Crash(1);
  cluster[1].options.self.host = HostOf(3);
  cluster.Boot(1);
  cluster.Notice(1, 3, false);
  AddBehindName(cluster, 4, 1).options.replaces = 3;
  cluster.Boot(4);
  cluster.Run(30'000);
  ASSERT_TRUE(cluster.OneRing({1, 2, 4}));
  EXPECT_EQ(cluster[2].state().Find(1)->host, HostOf(3));
}

TEST(ForeignRings, AreCountedOnBothSidesUntilTheyAreGone) {
  Cluster cluster;
  MakeThree(cluster);
  Cluster::Node& other = cluster.Add(4, {1});
  other.options.bootstrap = true;
  other.has_data = true;
  cluster.Boot(4);
  cluster.Run(5'000);
  for (const NodeId id : {1, 4}) {
    EXPECT_EQ(cluster[id].membership->sightings().foreign_rings(), 1U) << id;
    EXPECT_TRUE(cluster[id].Logged("is of another ring")) << id;
  }
  cluster.Crash(4);
  cluster.Run(20'000);
  EXPECT_EQ(cluster[1].membership->sightings().foreign_rings(), 0U);
}

}  // namespace
}  // namespace cartwheel
