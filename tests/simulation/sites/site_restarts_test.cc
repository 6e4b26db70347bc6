// Nodes of two sites stop, start, join and leave, while the clients of the other nodes go on.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

#include "tests/simulation/sites/two_sites.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// Database 1 has its home in site a. The parameter says whether it is strict.
class SiteRestarts : public TwoSites, public testing::WithParamInterface<bool> {
 protected:
  static constexpr Release kNextRelease{kHighestLevel + 1, VersionNumber(99, 0, 0)};

  SiteRestarts() : TwoSites(3, 2, 60'000) {
    EXPECT_EQ(Home(kA, "a"), "done");
    if (GetParam()) {
      EXPECT_EQ(Await(kA, {0, StrictOperation{1, true, true}}), "done");
    }
    Rest();
  }

  // Each node but `except` increments its own key in both databases, without waiting for answers.
  void Count(int ms, int except) {
    for (int passed = 0; passed < ms; passed += 10) {
      for (int node = 0; node < 6; ++node) {
        if (node == except) continue;
        const std::string key = std::to_string(node);
        for (const uint32_t db : {0U, 1U}) {
          const uint8_t sites = db == 1 && GetParam() ? 1 : 2;
          const uint64_t id = ring_.Begin(node, {0, MakeProgram({db, key}, {"incr", key}), sites});
          expected_[id] = std::to_string(++counts_[{node, db}]);
        }
      }
      ring_.Run(10);
    }
  }
  uint64_t Block(int node) {
    return ring_.Begin(node, {0, MakeProgram({1, "jobs"}, {"blpop", "jobs", "0"}, true)});
  }
  // Its clients leave first.
  void Stop(int node) {
    Count(300, node);
    const int64_t began_us = world_.now_us();
    world_.End(node);
    while (world_.IsUp(node)) Count(10, node);
    EXPECT_LT(world_.now_us() - began_us, 500 * kMs) << node;
  }
  void Upgrade(int first, int end) {
    for (int node = first; node < end; ++node) {
      Stop(node);
      Count(200, node);
      world_.Install(node, kNextRelease);
      world_.Start(node);
      Count(1500, node);
    }
  }
  void ExpectAnswers() {
    ring_.Run(3000);
    const std::map<uint64_t, Answer> answers = ring_.Take();
    for (const auto& [id, text] : expected_) {
      ASSERT_TRUE(answers.contains(id)) << id;
      ASSERT_EQ(TextOfAnswer(answers.at(id)), text) << id;
    }
  }

  std::map<uint64_t, std::string> expected_;
  std::map<std::pair<int, uint32_t>, int> counts_;
};

TEST_P(SiteRestarts, AnUpgradeRefusesNothingAndKeepsTheOrder) {
  expected_[Block(kB)] = "jobs job";
  Upgrade(kA, kB);
  EXPECT_EQ(Ask(kA, {"rpush", "jobs", "job"}, 1), "1");
  EXPECT_NE(Await(kA, {0, UpgradeOperation{}}).find("upgrade it"), std::string::npos);
  Upgrade(kB, 6);
  expected_[ring_.Begin(kB, {0, UpgradeOperation{}})] = "done";
  Count(1000, -1);
  ExpectAnswers();
  Rest();
  EXPECT_EQ(world_.node(kA).cluster().state().level, kNextRelease.highest_level);
}

TEST_P(SiteRestarts, AGatewayLeavesWithoutARefusal) {
  world_.Start(world_.size() - 1);
  Rest();
  const Node& first = world_.node(kA);
  const int gateway =
      world_.IndexOf(first.cluster().ring().Replicas(first.keys().Place({1, "jobs"}).slot)[0]);
  expected_[Block(kB)] = "jobs job";
  Count(300, gateway);
  ring_.Begin(gateway, {0, LeaveOperation{}});
  for (int i = 0; i < 300 && world_.IsUp(gateway); ++i) Count(100, gateway);
  ASSERT_TRUE(world_.IsGone(gateway));
  Count(300, gateway);
  EXPECT_EQ(Ask(kB, {"rpush", "jobs", "job"}, 1), "1");
  ExpectAnswers();
}

TEST_P(SiteRestarts, AStoppingNodeEndsTheWaitsOfItsClients) {
  const uint64_t waiter = Block(kB);
  ring_.Run(300);
  world_.network().SetDistance(kB, kB + 1, 100 * kMs);  // the world does not wait for clients
  world_.End(kB);
  ring_.Run(1000);
  const std::map<uint64_t, Answer> answers = ring_.Take();
  ASSERT_TRUE(answers.contains(waiter));
  EXPECT_TRUE(TextOfAnswer(answers.at(waiter)).ends_with("this node stops"));
}

INSTANTIATE_TEST_SUITE_P(PlainAndStrict, SiteRestarts, testing::Bool());

TEST_F(TwoSites, AStoppingNodeSendsItsQueue) {
  for (int i = 0; i < 50; ++i) {
    ring_.Begin(
        kA, {0, PutOperation{{0, std::to_string(i)}, {}, Kind::kValue, std::string(30'000, 'v')}});
  }
  ring_.Run(10);
  world_.End(kA);
  ring_.Run(500);
  EXPECT_FALSE(world_.IsUp(kA));
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(HasRecord(kB, std::to_string(i))) << i;
}

TEST_F(TwoSites, NoNodeWaitsForASiteThatStopsToo) {
  for (int node = 0; node < 6; ++node) ASSERT_TRUE(ring_.Set(node, "k", "v"));
  for (int node = 0; node < 6; ++node) world_.End(node);
  ring_.Run(500);
  for (int node = 0; node < 6; ++node) EXPECT_FALSE(world_.IsUp(node)) << node;
}

TEST_F(TwoSites, ASiteThatStoresNothingHoldsAStopOnlyBriefly) {
  for (const int node : {kB, kB + 1}) world_.Crash(node, Loss::kNothing);
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  world_.End(kA);
  ring_.Run(2100);
  EXPECT_FALSE(world_.IsUp(kA));
}

}  // namespace
}  // namespace cartwheel::sim
