// The rules of docs/internals/sites.md, one by one, apart from those of strict databases.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "cluster/messages/site_messages.h"
#include "tests/simulation/sites/two_sites.h"

namespace cartwheel::sim {
namespace {

TEST_F(TwoSites, ANewSiteHasTheOldKeys) { EXPECT_EQ(Ask(kB, {"get", "old"}), "v"); }

TEST_F(TwoSites, ClientsWaitOnlyForTheirOwnSite) {
  for (const int node : {kA, kB}) {
    const std::string key = "from " + std::to_string(node);
    const int64_t began_us = world_.now_us();
    ASSERT_TRUE(ring_.Set(node, key, "v"));
    EXPECT_LT(world_.now_us() - began_us, 10'000);
    ring_.Run(45);
    EXPECT_EQ(ring_.Get(kA + kB - node, key), "v");
  }
  EXPECT_NEAR(static_cast<double>(ReportOfB().round_trip_us), 52'000, 4000);
}

TEST_F(TwoSites, AWriteCrossesTheLinkOnceAndCompressed) {
  const uint64_t before = Sum(&StatusCounters::site_bytes_sent);
  ASSERT_TRUE(ring_.Set(kA, "k", std::string(10'000, 'v')));
  ring_.Run(100);
  EXPECT_LT(Sum(&StatusCounters::site_bytes_sent) - before, 200U);
  for (int node = kB; node < 6; ++node) EXPECT_TRUE(HasRecord(node, "k"));
}

TEST_F(TwoSites, ALargeValueArrives) {
  const std::string value(3 << 20, 'v');
  ASSERT_TRUE(ring_.Set(kA, "k", value));
  ring_.Run(200);
  EXPECT_TRUE(ring_.Get(kB, "k") == value);
}

TEST_F(TwoSites, TheQueueFindsAnotherReceiver) {
  for (int node = kB; node < 6; ++node) {
    const std::string key = std::to_string(node);
    world_.Crash(node, Loss::kNothing);
    ASSERT_TRUE(ring_.Set(kA, key, "v"));
    ring_.Run(300);
    EXPECT_EQ(ring_.Get(node == kB ? kB + 1 : kB, key), "v");
    world_.Start(node);
    Rest();
  }
}

TEST_F(TwoSites, ALongAbsenceLosesNothing) {
  ASSERT_EQ(Ask(kA, {"set", "count", "5"}), "OK");
  ring_.Run(100);
  Cut();
  ASSERT_EQ(Ask(kA, {"del", "old"}), "1");
  ASSERT_EQ(Ask(kA, {"incrby", "count", "10"}), "15");
  ASSERT_EQ(Ask(kB, {"incrby", "count", "100"}), "105");
  ring_.Run(20 * kAgeMs);
  EXPECT_EQ(ReportOfB().state, SiteReport::State::kSilent);
  EXPECT_GT(Sum(&StatusCounters::site_bytes_dropped), 0U);
  EXPECT_TRUE(HasRecord(kA, "old"));
  Meet();
  for (const int node : {kA, kB}) {
    EXPECT_EQ(Ask(node, {"get", "count"}), "115");
    EXPECT_EQ(Ask(node, {"get", "old"}), "(nil)");
  }
  EXPECT_TRUE(RunUntil([this] { return !HasRecord(kA, "old") && !HasRecord(kB, "old"); }));
}

TEST_F(TwoSites, AKeyThatAnAbsentSiteNeverSawLeavesNoRecord) {
  Cut();
  ASSERT_EQ(Ask(kA, {"set", "string", "v"}), "OK");
  ASSERT_EQ(Ask(kA, {"del", "string"}), "1");
  ASSERT_EQ(Ask(kA, {"hset", "hash", "f", "v"}), "1");
  ASSERT_EQ(Ask(kA, {"pexpire", "hash", "100"}), "1");
  EXPECT_TRUE(RunUntil([this] { return !HasRecord(kA, "string") && !HasRecord(kA, "hash"); }));
}

// The other two nodes have their fences before the key is born.
TEST_F(TwoSites, ATombstoneWaitsIfOneNodeHadALinkForLonger) {
  Cut();
  for (int far = kB; far < 6; ++far) {
    world_.network().Mend(kA, far);
    world_.network().Mend(far, kA);
  }
  ring_.Run(5000);
  const auto key = [](int number) { return "k" + std::to_string(number); };
  constexpr int kKeys = 12;
  for (int i = 0; i < kKeys; ++i) ASSERT_TRUE(ring_.Set(kA, key(i), "v"));
  ring_.Run(200);
  ASSERT_EQ(ring_.Get(kB, key(0)), "v");
  Cut();
  for (int i = 0; i < kKeys; ++i) ASSERT_EQ(Ask(kA, {"del", key(i)}), "1");
  ring_.Run(20 * kAgeMs);
  Meet();
  for (int i = 0; i < kKeys; ++i) EXPECT_EQ(ring_.Get(kA, key(i)), "") << i;
}

TEST_F(TwoSites, ASessionThatOneSiteExtendsSurvivesWhole) {
  ASSERT_EQ(Ask(kA, {"hset", "hash", "user", "u", "cart", "c"}), "2");
  ASSERT_EQ(Ask(kA, {"expire", "hash", "10"}), "1");
  ASSERT_EQ(Ask(kA, {"set", "string", "v", "ex", "10"}), "OK");
  ring_.Run(100);
  Cut();
  for (const char* const key : {"hash", "string"}) ASSERT_EQ(Ask(kB, {"expire", key, "1000"}), "1");
  ring_.Run(20 * kAgeMs);
  Meet();
  EXPECT_EQ(Ask(kA, {"hmget", "hash", "user", "cart"}), "u c");
  EXPECT_EQ(Ask(kA, {"get", "string"}), "v");
}

TEST_F(TwoSites, AnExpiredCollectionGoesOnceTheSitesHaveCompared) {
  ASSERT_EQ(Ask(kA, {"hset", "hash", "f", "v"}), "1");
  ASSERT_EQ(Ask(kA, {"pexpire", "hash", "100"}), "1");
  ring_.Run(100);
  EXPECT_TRUE(RunUntil([this] { return !HasRecord(kA, "hash") && !HasRecord(kB, "hash"); }));
}

TEST_F(TwoSites, ASiteWhoseClocksAreAnHourAheadEndsNoKeyEarly) {
  constexpr int64_t kHourMs = 3'600'000;
  ASSERT_TRUE(ring_.Set(kA, "session", "v", kHourMs / 2));
  for (int node = kB; node < 6; ++node) {
    world_.clock(node).JumpWall(world_.now_us(), kHourMs * 1000);
    world_.ClockChanged(node);
  }
  ring_.Run(2000);
  EXPECT_NEAR(static_cast<double>(world_.node(kA).cluster().ClockSkewMs(World::IdOf(kB))), kHourMs,
              100);
  Cut();
  EXPECT_EQ(ring_.Get(kB, "session"), "v");
  ASSERT_TRUE(ring_.Set(kB, "k", "earlier"));
  ring_.Run(2000);
  ASSERT_TRUE(ring_.Set(kA, "k", "later"));
  Meet();
  for (const int node : {kA, kB}) {
    EXPECT_EQ(ring_.Get(node, "session"), "v");
    EXPECT_EQ(ring_.Get(node, "k"), "later");
  }
}

TEST_F(TwoSites, TheWrongClocksOfALargerSiteEndNoKeyEarly) {
  constexpr int64_t kHourMs = 3'600'000;
  world_.Start(world_.size() - 1);
  Rest();
  ASSERT_TRUE(ring_.Set(kB, "session", "v", kHourMs / 2));
  for (const int node : NodesOfSite(world_, 0)) {
    world_.clock(node).JumpWall(world_.now_us(), kHourMs * 1000);
    world_.ClockChanged(node);
  }
  ring_.Run(10'000);
  for (const int node : {kA, kB + 1}) world_.Crash(node, Loss::kNothing);
  world_.Start(kA);
  ring_.Run(10'000);
  for (const int node : {kA, kB}) EXPECT_EQ(ring_.Get(node, "session"), "v");
}

TEST_F(TwoSites, ASiteWhoseClocksGoBackIsBlamedAndEndsNoKey) {
  constexpr int64_t kHourMs = 3'600'000;
  for (int node = kB; node < 6; ++node)
    world_.clock(node).JumpWall(world_.now_us(), -kHourMs * 1000);
  world_.Crash(kB, Loss::kNothing);
  world_.Start(kB);
  ring_.Run(5000);
  for (const int node : {kA, kB}) {
    EXPECT_NEAR(static_cast<double>(world_.node(node).cluster().ClockSkewMs(World::IdOf(kB))),
                -kHourMs, 100);
    EXPECT_NEAR(static_cast<double>(world_.node(node).cluster().ClockSkewMs(World::IdOf(kA))), 0,
                100);
    ASSERT_TRUE(ring_.Set(node, std::to_string(node), "v", 60'000));
  }
  for (int node = kB; node < 6; ++node) world_.clock(node).SetWallRight(world_.now_us());
  ring_.Run(5000);
  for (const int node : {kA, kB})
    EXPECT_NEAR(static_cast<double>(ring_.Ttl(kA, std::to_string(node))), 55'000, 300);
}

TEST_F(TwoSites, TheOnlyClockThatIsHeardOfASiteDoesNotSetTheTime) {
  for (const int node : {kA, kB + 1, kB + 2}) world_.Crash(node, Loss::kNothing);
  world_.clock(kB).JumpWall(world_.now_us(), -3'600'000'000);
  world_.ClockChanged(kB);
  world_.Start(kA);
  ring_.Run(10'000);
  EXPECT_EQ(world_.NowOf(kA).correction_ms, 0);
}

TEST_F(TwoSites, NoExpiryOrIncrementOfAnotherSiteUndoesAFlush) {
  ASSERT_EQ(Ask(kB, {"set", "n", "1000000"}), "OK");
  ring_.Begin(kA, {0, FlushOperation{0}});
  for (int i = 0; i < 50; ++i) {
    Ask(kB, {"expire", "old", std::to_string(500 + i)});
    Ask(kB, {"incr", "n"});
  }
  Rest();
  EXPECT_EQ(Ask(kA, {"exists", "old"}), "0");
  EXPECT_LT(std::stoi(Ask(kA, {"incr", "n"})), 50);
}

TEST_F(ThreeSites, AFlushTakesNoWriteThatFollowsItsAnswer) {
  for (const bool is_cut : {false, true}) {
    if (is_cut) Cut();
    ASSERT_EQ(Await(kA, {0, FlushOperation{0}}), "done");
    ASSERT_TRUE(ring_.Set(kB, "k", "v"));
    Meet();
    EXPECT_EQ(ring_.Get(kA, "k"), "v") << is_cut;
  }
}

TEST_F(TwoSites, StreamIdsDiffer) {
  const std::string one = Ask(kA, {"xadd", "s", "*", "f", "v"});
  const std::string other = Ask(kB, {"xadd", "s", "*", "f", "v"});
  EXPECT_TRUE(one.ends_with("-0")) << one;
  EXPECT_TRUE(other.ends_with("-1")) << other;
}

TEST_F(TwoSites, AWriteMayWaitForBothSites) {
  for (int node = kA; node < kB; ++node) {
    ASSERT_EQ(Ask(node, {"incr", "n"}, 0, 2), std::to_string(node + 1));
    EXPECT_EQ(Ask(kB, {"get", "n"}), std::to_string(node + 1));
  }
  SetCutOff(&world_, 1, true);
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 0, 2), "no quorum S");
  Cut();
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 0, 2), "no quorum T");
  EXPECT_EQ(Ask(kA, {"get", "n"}, 0, 2), "4");
}

TEST_F(TwoSites, RepairWaitsForTheOtherSite) {
  Cut();
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  ring_.Run(2 * kAgeMs);
  SetCutOff(&world_, 1, false);
  ASSERT_TRUE(RunUntil([this] { return ReportOfB().state == SiteReport::State::kNormal; }, 1));
  EXPECT_EQ(TextOfAnswer(ring_.Ask(kA, {0, RepairOperation{}})), "done");
  EXPECT_EQ(ring_.Get(kB, "k"), "v");
}

TEST_F(TwoSites, AHomeSiteGrantsALockOnce) {
  ASSERT_EQ(Home(kA, "b"), "done");
  ring_.Run(100);
  EXPECT_EQ(Ask(kB, {"set", "lock", "b", "nx"}, 1), "OK");
  EXPECT_EQ(Ask(kA, {"set", "lock", "a", "nx"}, 1), "(nil)");
  Cut();
  EXPECT_EQ(Ask(kA, {"set", "lock", "a", "nx"}, 1), "no quorum H");
  EXPECT_EQ(Ask(kB, {"get", "lock"}, 1), "b");
}

TEST_F(TwoSites, AHomeSiteMovesWithItsWritesAndItsWaitingClients) {
  ASSERT_EQ(Home(kA, "b"), "done");
  for (const int node : {kA, kB}) {
    ring_.Begin(node, {0, MakeProgram({1, "jobs"}, {"blpop", "jobs", "0"}, true)});
  }
  // The queue loses this write.
  for (int node = kB; node < 6; ++node) {
    for (int far = kA; far < kB; ++far) world_.network().Swallow(node, far, true);
  }
  ASSERT_EQ(Ask(kB, {"set", "lock", "b", "nx"}, 1), "OK");
  ring_.Run(20);
  world_.network().Heal();
  ASSERT_EQ(Home(kB, "a"), "done");
  EXPECT_EQ(Ask(kA, {"set", "lock", "a", "nx"}, 1), "(nil)");
  ASSERT_EQ(Ask(kA, {"rpush", "jobs", "job", "job"}, 1), "2");
  ring_.Run(500);
  const std::map<uint64_t, Answer> answers = ring_.Take();
  ASSERT_EQ(answers.size(), 2U);
  for (const auto& [id, answer] : answers) EXPECT_EQ(TextOfAnswer(answer), "jobs job");
}

TEST_F(TwoSites, OnlyForceTakesTheVotesOfHalfTheRing) {
  ASSERT_EQ(Home(kA, "b"), "done");
  EXPECT_TRUE(Order(kA, {SiteChange::kAway, "b", {}, 0, true}).starts_with("site b is not silent"));
  Cut();
  EXPECT_EQ(Order(kA, {SiteChange::kAway, "b"}), "no quorum W");
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
  EXPECT_TRUE(Home(kA, "a").starts_with("its home site b is away"));
  ASSERT_EQ(Home(kA, "a", true), "done");
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1), "1");
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "1");
  Meet();
  EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "2");
}

TEST_F(TwoSites, AwayOnBothSidesHealsIfOneHasChangedNothing) {
  Cut();
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
  ASSERT_EQ(Order(kB, {SiteChange::kAway, "a", {}, 0, true}), "done");
  ASSERT_EQ(Home(kB, "b"), "done");
  Meet();
  EXPECT_TRUE(world_.node(kA).cluster().state().home_sites.contains(1));
}

TEST_F(TwoSites, TwoChangedRingsStayApartAndShareTheirWrites) {
  Cut();
  for (const auto& [node, own, other] : {std::tuple(kA, "a", "b"), std::tuple(kB, "b", "a")}) {
    ASSERT_EQ(Order(node, {SiteChange::kAway, other, {}, 0, true}), "done");
    ASSERT_EQ(Home(node, own), "done");
  }
  SetCutOff(&world_, 1, false);
  ring_.Run(10'000);
  EXPECT_NE(world_.node(kA).cluster().state().ring_id, world_.node(kB).cluster().state().ring_id);
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  ring_.Run(100);
  EXPECT_EQ(ring_.Get(kB, "k"), "v");
  for (int i = 0; i < 10; ++i) {
    ring_.Run(5000);
    EXPECT_EQ(Sum(&StatusCounters::foreign_rings), 6U);
  }
}

TEST_F(TwoSites, ANodeFollowsSeveralForcedRings) {
  world_.Crash(kB + 2, Loss::kNothing);
  for (int i = 0; i < 2; ++i) {
    Cut();
    ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
    SetCutOff(&world_, 1, false);
    ASSERT_TRUE(RunUntil([this] { return ReportOfB().state == SiteReport::State::kNormal; }));
  }
  world_.Start(kB + 2);
  Rest();
  ring_.Run(5000);
  EXPECT_EQ(Sum(&StatusCounters::foreign_rings), 0U);
}

TEST_F(TwoSites, ALeavingSiteHandsOverWhatItsQueueHasDropped) {
  Cut();
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  ring_.Run(2 * kAgeMs);
  world_.set_tamper([](Delivery* delivery) {
    if (delivery->Is(SiteWrites::kType)) delivery->Lose();
  });
  SetCutOff(&world_, 1, false);
  ASSERT_TRUE(RunUntil([this] { return Order(kA, {SiteChange::kRemove, "a"}) == "done"; }));
  ring_.Run(10'000);
  world_.set_tamper(nullptr);
  ASSERT_EQ(NodesOfSite(world_, 0).size(), 3U) << "it waits while its writes do not arrive";
  EXPECT_TRUE(Ask(kA, {"incr", "n"}).starts_with("this node's site is leaving"));
  EXPECT_EQ(ring_.Get(kA, "k"), "v");
  ASSERT_TRUE(RunUntil([this] { return NodesOfSite(world_, 0).empty(); }));
  EXPECT_EQ(ring_.Get(kB, "k"), "v");
  EXPECT_EQ(Order(kB, {SiteChange::kRemove, "b"}), "no other site could take its data");
}

TEST_F(TwoSites, ALeavingSiteStaysIfTheOtherIsLost) {
  ASSERT_EQ(Order(kA, {SiteChange::kRemove, "a"}), "done");
  Cut();
  ASSERT_EQ(Order(kA, {SiteChange::kRemove, "b", {}, 0, true}), "done");
  EXPECT_EQ(Ask(kA, {"incr", "n"}), "1");
  EXPECT_EQ(world_.node(kA).cluster().whole_state().sites.front().status, SiteStatus::kNormal);
}

TEST_F(ThreeSites, ADatabaseStaysClosedIfItsOldHomeSiteGoesAway) {
  ASSERT_EQ(Home(kA, "b"), "done");
  ring_.Run(500);
  for (int node = kB; node < kC; ++node) {
    for (const int far : {kA, kA + 1, kA + 2, kC, kC + 1, kC + 2}) {
      world_.network().Swallow(node, far, true);
      world_.network().Swallow(far, node, true);
    }
  }
  ASSERT_EQ(Ask(kB, {"set", "lock", "b", "nx"}, 1), "OK");
  ASSERT_TRUE(Home(kA, "a").starts_with("the database waits"));
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b"}), "done");
  EXPECT_EQ(Ask(kA, {"set", "lock", "a", "nx"}, 1), "no quorum H");
  EXPECT_TRUE(Home(kA, "a").starts_with("its old home site is away"));
  ASSERT_EQ(Home(kA, "a", true), "done");
  EXPECT_EQ(Ask(kA, {"set", "lock", "a", "nx"}, 1), "OK");
}

class ASmallSite : public TwoSites {
 protected:
  ASmallSite() : TwoSites(2) {}
};

TEST_F(ASmallSite, GetsNoDataAndHasNoVote) {
  EXPECT_EQ(ReportOfB().state, SiteReport::State::kJoining);
  EXPECT_EQ(Ask(kB, {"get", "old"}), "loading");
  EXPECT_FALSE(HasRecord(kB, "old"));
  world_.Crash(kA + 1, Loss::kNothing);
  Cut();
  EXPECT_EQ(TextOfAnswer(ring_.Ask(kA, {0, FlushOperation{}})), "done");
  EXPECT_EQ(Order(kA, {SiteChange::kRemove, "b"}), "done");
  EXPECT_EQ(world_.node(kA).cluster().whole_state().members.size(), 3U);
}

}  // namespace
}  // namespace cartwheel::sim
