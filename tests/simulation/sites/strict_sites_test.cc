// The rules of docs/internals/sites.md for strict databases, one by one.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "tests/simulation/sites/two_sites.h"

namespace cartwheel::sim {
namespace {

// Database 1 is strict, and its home site is b.
class TwoStrictSites : public TwoSites {
 protected:
  static constexpr int kSpare = 6;
  TwoStrictSites() {
    EXPECT_TRUE(Strict(true).starts_with("in a ring of several sites, a strict database needs"));
    EXPECT_EQ(Home(kA, "b"), "done");
    EXPECT_EQ(Ask(kA, {"set", "doomed", "v"}, 1), "OK");
    EXPECT_EQ(Strict(true), "done");
    EXPECT_EQ(Ask(kA, {"del", "doomed"}, 1), "1");
  }
  std::string Strict(bool on) { return Await(kA, {0, StrictOperation{1, on}}); }
  void Replace(int node) {
    world_.GoForGood(node);
    world_.Crash(node, Loss::kNothing);
    world_.StartInPlaceOf(kSpare, node);
  }
  bool HasReplaced() const {
    return world_.IsUp(kSpare) && world_.node(kSpare).cluster().ready() &&
           !world_.node(kSpare).cluster().ring().in_motion();
  }
  void Swallow(int from_site, bool on) {
    for (const int from : NodesOfSite(world_, from_site)) {
      for (const int to : NodesOfSite(world_, 1 - from_site))
        world_.network().Swallow(from, to, on);
    }
  }
};

TEST_F(TwoStrictSites, OnlyTheHomeSiteVotes) {
  EXPECT_TRUE(Home(kA, std::string(kAnySite)).starts_with("a strict database needs its home site"));
  int64_t began_us = world_.now_us();
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "1");
  EXPECT_LT(world_.now_us() - began_us, 10'000);
  began_us = world_.now_us();
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1), "2");
  EXPECT_LT(world_.now_us() - began_us, 65'000);
  Cut();
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1), "no quorum M");
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "3");
  ring_.Run(1000);
  int64_t lag_ms = 0;
  for (int node = kB; node < 6; ++node) {
    lag_ms =
        std::max(lag_ms, world_.node(node).status().SiteReports(world_.NowOf(node)).at(0).lag_ms);
  }
  EXPECT_GE(lag_ms, 1000);
  EXPECT_LE(lag_ms, 10'000);  // the time since the cut
  Meet();
  EXPECT_EQ(Ask(kA, {"get", "n"}, 1), "3");
}

TEST_F(TwoStrictSites, OneCompressedCopyOfABatchCrossesTheLink) {
  constexpr size_t kWrites = 50;
  std::string digits(4000, '0');
  Random random(1);
  ring_.Run(5000);
  const uint64_t before = Sum(&StatusCounters::site_bytes_sent);
  for (size_t i = 0; i < kWrites; ++i) {
    for (char& digit : digits) digit = "0123456789abcdef"[random.Below(16)];
    ASSERT_EQ(Ask(kB, {"set", std::to_string(i), digits}, 1), "OK");
  }
  ring_.Run(50);
  const Position last = world_.node(kA).keys().Place({1, std::to_string(kWrites - 1)});
  for (int node = kA; node < kB; ++node) EXPECT_FALSE(world_.engine(node).Written(last).empty());
  const uint64_t each = (Sum(&StatusCounters::site_bytes_sent) - before) / kWrites;
  EXPECT_GT(each, digits.size() / 2);
  EXPECT_LT(each, digits.size() * 2 / 3);
}

TEST_F(TwoStrictSites, ReplicasThatDoNotHearEachOtherGetTheirOwnBundles) {
  ring_.Run(5000);
  for (int from = kA; from < kB; ++from) {
    for (int to = kA; to < kB; ++to) world_.network().Swallow(from, to, true);
  }
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
  const int64_t began_us = world_.now_us();
  for (int count = 2; count <= 11; ++count)
    EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), std::to_string(count));
  EXPECT_LT(world_.now_us() - began_us, 1'000'000) << "only the first write waits for a repeat";
}

TEST_F(TwoStrictSites, AWriteReachesTheOtherSiteWithoutAnyOneOfItsNodes) {
  for (int node = kA; node < kB; ++node) {
    world_.Crash(node, Loss::kNothing);
    EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), std::to_string(node + 1));
    world_.Start(node);
    ring_.Run(5000);
  }
}

TEST_F(TwoStrictSites, AHomeThatStopsSendsItsLastBundleAtOnce) {
  ring_.Run(5000);
  const NodeId id = world_.node(kB).status().StrictDatabases().at(0).home;
  int home = kB;
  while (world_.node(home).id() != id) ++home;
  ASSERT_EQ(Ask(home, {"incr", "n"}, 1), "1");
  ASSERT_EQ(Ask(home, {"incr", "n"}, 1), "2");
  const uint64_t before = world_.node(home).status().counters().site_bytes_sent;
  world_.End(home);
  world_.RunUntil(world_.now_us() + 100);
  EXPECT_GT(world_.node(home).status().counters().site_bytes_sent, before);
}

TEST_F(TwoStrictSites, TheHomeSiteMovesOnlyWithAllWrites) {
  Swallow(1, true);
  ASSERT_EQ(Ask(kB, {"incr", "n"}, 1), "1");
  Swallow(1, false);
  ASSERT_EQ(Home(kB, "a"), "done");
  Cut();
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1), "2");
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "no quorum M");
}

TEST_F(TwoStrictSites, AMovingDatabaseNeedsMajoritiesOfBothSites) {
  const uint64_t first = ring_.Begin(kB, {0, SitesOperation{SiteChange::kHome, "a", {}, 1}});
  ASSERT_TRUE(
      RunUntil([this] { return world_.node(kB).cluster().state().home_sites.at(1).is_closed; }, 1));
  Cut();
  EXPECT_NE(Ask(kB, {"set", "lock", "b", "nx"}, 1), "OK");
  ASSERT_EQ(Order(kB, {SiteChange::kAway, "a", {}, 0, true}), "done");
  ASSERT_EQ(Home(kB, "b"), "done");
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1), "1");
  EXPECT_NE(TextOfAnswer(ring_.Take().at(first)), "done");
}

TEST_F(TwoStrictSites, ForceKeepsWhatHasWaitedForTwoSitesAndDiscardsTheRest) {
  ASSERT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
  Swallow(1, true);
  EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "no quorum S");
  Cut();
  Swallow(1, false);
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
  ASSERT_EQ(Home(kA, "a", true), "done");
  EXPECT_TRUE(Strict(false).starts_with("site b is away"));
  EXPECT_EQ(Ask(kA, {"incrby", "n", "10"}, 1), "11");
  EXPECT_EQ(Ask(kB, {"set", "lost", "v"}, 1), "OK");
  Meet();
  EXPECT_EQ(Ask(kB, {"mget", "n", "lost"}, 1), "11 (nil)");
}

TEST_F(TwoStrictSites, NoDeletedKeyIsBackAfterOff) {
  ASSERT_EQ(Strict(false), "done");
  EXPECT_EQ(Ask(kA, {"incr", "n"}, 1), "1");
  Rest();
  EXPECT_EQ(Ask(kA, {"exists", "doomed"}, 1), "0");
}

TEST_F(TwoStrictSites, ABlockingPopKeepsItsElementWithoutTheOtherSite) {
  const uint64_t pop = ring_.Begin(kB, {0, MakeProgram({1, "q"}, {"blpop", "q", "0"}, true), 2});
  Cut();
  ASSERT_EQ(Ask(kB + 1, {"rpush", "q", "job"}, 1), "1");
  ring_.Run(2000);
  EXPECT_EQ(TextOfAnswer(ring_.Take().at(pop)), "q job");
}

// A pop in its last moment could not be settled, so the element would come twice.
TEST_F(TwoStrictSites, ALeavingSiteEndsItsWaitsFirst) {
  const uint64_t waiter =
      ring_.Begin(kA, {0, MakeProgram({1, "jobs"}, {"blpop", "jobs", "0"}, true)});
  ASSERT_EQ(Order(kB, {SiteChange::kRemove, "a"}), "done");
  ring_.Run(500);
  EXPECT_TRUE(ring_.Take().contains(waiter));
  ASSERT_EQ(Ask(kB, {"rpush", "jobs", "job"}, 1), "1");
  EXPECT_EQ(Ask(kB, {"llen", "jobs"}, 1), "1");
}

TEST_F(TwoStrictSites, AMoveThatWaitsForItsNewSiteShowsNoMajority) {
  const auto state = [this] { return world_.node(kB).status().StrictDatabases().at(0).state; };
  ring_.Begin(kB, {0, SitesOperation{SiteChange::kHome, "a", {}, 1}});
  ASSERT_TRUE(
      RunUntil([this] { return world_.node(kB).cluster().state().home_sites.at(1).is_closed; }, 1));
  Cut();
  EXPECT_EQ(state(), StrictStatus::State::kNoMajority);
  Meet();
  ring_.Run(2000);
  EXPECT_EQ(state(), StrictStatus::State::kOn);
}

TEST_F(TwoStrictSites, ForceLeavesAHomeSiteThatServes) {
  EXPECT_EQ(Home(kA, "a", true), "FORCE needs DYN.SITES AWAY b first");
  EXPECT_EQ(Home(kB, "a", true), "FORCE needs DYN.SITES AWAY b first");
}

// Site b starts again on copies of its directories. They lack a write that has waited for site a.
class ARestoredHomeSite : public TwoStrictSites {
 protected:
  ARestoredHomeSite() {
    EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
    ring_.Run(2000);
    for (int node = kB; node < 6; ++node) world_.CopyDisk(node);
    EXPECT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "2");
    for (int node = kB; node < 6; ++node) world_.Crash(node, Loss::kSinceCopy);
  }
  void StartB() {
    for (int node = kB; node < 6; ++node) world_.Start(node);
    ring_.Run(5000);
    EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "no quorum M");
  }
};

TEST_F(ARestoredHomeSite, WaitsUntilTheOtherSiteTakesOver) {
  StartB();
  ASSERT_EQ(Home(kB, "a", true), "done");
  EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "2");
  Rest();
}

TEST_F(ARestoredHomeSite, KeepsTheBetterCopyFromLeaving) {
  StartB();
  ASSERT_EQ(Order(kB, {SiteChange::kRemove, "a"}), "done");
  ring_.Run(20'000);
  EXPECT_EQ(NodesOfSite(world_, 0).size(), 3U);
  ASSERT_EQ(Await(kB, {0, StrictOperation{1, true, true}}), "done");
  EXPECT_TRUE(RunUntil([this] { return NodesOfSite(world_, 0).empty(); }));
}

TEST_F(ARestoredHomeSite, ServesItsOwnCopyOnlyByForce) {
  StartB();
  ASSERT_EQ(Await(kA, {0, StrictOperation{1, true, true}}), "done");
  EXPECT_EQ(Ask(kA, {"get", "n"}, 1), "1");
  Rest();
}

TEST_F(ARestoredHomeSite, WaitsForASilentSiteUntilThatIsAway) {
  Cut();
  StartB();
  ASSERT_EQ(Order(kB, {SiteChange::kAway, "a", {}, 0, true}), "done");
  EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "1");
}

TEST_F(TwoStrictSites, AHomeSiteThatHasLostNothingServesAgainByItself) {
  ASSERT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
  ring_.Run(2000);
  for (int node = kB; node < 6; ++node) world_.CopyDisk(node);
  for (int node = kB; node < 6; ++node) world_.Crash(node, Loss::kSinceCopy);
  for (int node = kB; node < 6; ++node) world_.Start(node);
  ring_.Run(5000);
  EXPECT_EQ(Ask(kB, {"get", "n"}, 1), "1");
}

TEST_F(TwoStrictSites, ASiteReplacesANodeWhileTheHomeSiteIsAway) {
  ASSERT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
  Cut();
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
  Replace(kA + 1);
  EXPECT_TRUE(RunUntil([this] { return HasReplaced(); }));
  ASSERT_EQ(Home(kA, "a", true), "done");
  EXPECT_EQ(Ask(kA, {"get", "n"}, 1), "1");
}

TEST_F(TwoStrictSites, TheLastCopiesKeepTheirSeatsWhileTheHomeSiteIsAway) {
  ASSERT_EQ(Ask(kB, {"incr", "n"}, 1, 2), "1");
  Cut();
  ASSERT_EQ(Order(kA, {SiteChange::kAway, "b", {}, 0, true}), "done");
  world_.Crash(kA + 2, Loss::kAll);
  world_.Start(kA + 2);
  Replace(kA + 1);
  EXPECT_FALSE(RunUntil([this] { return HasReplaced(); }));
}

TEST_F(ThreeSites, ForceTakesOnlyTheBestCopyOfAStrictDatabase) {
  ASSERT_EQ(Home(kA, "a"), "done");
  ASSERT_EQ(Await(kA, {0, StrictOperation{1, true}}), "done");
  Cut();
  ASSERT_EQ(Ask(kA, {"set", "k", "new"}, 1, 2), "OK");
  SetCutOff(&world_, 1, false);
  SetCutOff(&world_, 0, true);
  ring_.Run(8000);
  ASSERT_EQ(Order(kB, {SiteChange::kAway, "a"}), "done");
  EXPECT_TRUE(Home(kB, "b", true).starts_with("site c has later writes"));
  ASSERT_EQ(Home(kB, "c", true), "done");
  EXPECT_EQ(Ask(kB, {"get", "k"}, 1), "new");
}

}  // namespace
}  // namespace cartwheel::sim
