// Nodes know each other's subscribers, whatever has happened to them and their links.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cluster/pubsub/ring_subscriptions.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class AudienceTest : public testing::Test {
 protected:
  static WorldOptions Three() {
    WorldOptions options;
    options.nodes = 3;
    return options;
  }
  RingSubscriptions& At(int node) const { return *ring_.world.node(node).services().audience; }
  void Share(int node) { ring_.Ask(node, {0, AudienceOperation{}}); }
  uint64_t ClientsKnownTo(int node) const {
    uint64_t sum = 0;
    for (const RingSubscriptions::Counts* counts : At(node).CountsOfPeers(Subscription::kChannel)) {
      for (const auto& [name, clients] : *counts) sum += clients;
    }
    return sum;
  }

  SmallWorld ring_{Three()};
};

TEST_F(AudienceTest, EventsGoOnlyToNodesThatListen) {
  EXPECT_TRUE(At(0).ListenersOf("__keyspace@0__:a").empty());
  At(1).SetOwnCount(Subscription::kPattern, "__keyspace@0__:*", 1);
  Share(1);
  EXPECT_EQ(At(0).ListenersOf("__keyspace@0__:a"), std::vector{ring_.world.node(1).id()});
  EXPECT_TRUE(At(0).ListenersOf("__keyspace@1__:a").empty());
  At(1).SetOwnCount(Subscription::kPattern, "__keyspace@0__:*", 0);
  Share(1);
  EXPECT_TRUE(At(0).ListenersOf("__keyspace@0__:a").empty());
}

TEST_F(AudienceTest, ARestartedNodeLosesItsSubscribersAndLearnsThoseOfOthers) {
  constexpr uint64_t kMany = 20'000;  // they take several updates
  for (uint64_t i = 0; i < kMany; ++i)
    At(0).SetOwnCount(Subscription::kChannel, std::to_string(i), 1);
  At(1).SetOwnCount(Subscription::kChannel, "0", 5);
  Share(1);
  Share(0);
  EXPECT_EQ(ClientsKnownTo(2), kMany + 5);
  ring_.world.Crash(1, Loss::kNothing);
  ring_.world.Start(1);
  ring_.Run(2000);
  EXPECT_EQ(ClientsKnownTo(1), kMany);
  EXPECT_EQ(ClientsKnownTo(2), kMany);
}

TEST_F(AudienceTest, ARingWithoutSubscribersSendsNoUpdates) {
  int updates = 0;
  ring_.world.set_tamper(
      [&updates](Delivery* delivery) { updates += delivery->Is(AudienceUpdate::kType) ? 1 : 0; });
  ring_.Run(2000);
  EXPECT_EQ(updates, 0);
  At(1).SetOwnCount(Subscription::kChannel, "news", 1);
  ring_.Run(100);
  EXPECT_GT(updates, 0);
}

TEST_F(AudienceTest, TwoSettingsAtOnceEndAsOne) {
  for (const int node : {0, 1}) {
    At(node).set_event_flags(node == 0 ? kNotifyKeyspace : kNotifyKeyevent);
    At(node).ShareEventFlags(ring_.world.NowOf(0).wall_ms);
  }
  ring_.Run(2000);
  EXPECT_NE(At(2).event_flags(), 0U);
  EXPECT_EQ(At(0).event_flags(), At(2).event_flags());
  EXPECT_EQ(At(1).event_flags(), At(2).event_flags());
}

}  // namespace
}  // namespace cartwheel::sim
