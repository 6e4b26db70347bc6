// The rules of docs/internals/sites.md, one by one. Nodes 0 to 2 are site a, and 3 to 5 site b.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/messages/site_messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

using SiteChange = SitesOperation::Change;

class TwoSites : public testing::Test {
 protected:
  static constexpr int kA = 0;
  static constexpr int kB = 3;
  static constexpr int64_t kAgeMs = 2000;  // of tombstones
  using Words = std::vector<std::string_view>;

  static WorldOptions Options(int sites) {
    WorldOptions options;
    ShapeSites(sites, 3, &options);
    options.tombstone_min_age_ms = kAgeMs;
    return options;
  }
  explicit TwoSites(int nodes_of_b = 3, int sites = 2) : ring_(Options(sites)) {
    EXPECT_EQ(Ask(kA, {"set", "old", "v"}), "OK");
    for (int node = kB; node < kB + nodes_of_b; ++node) world_.Start(node);
    nodes_of_b == 3 ? Rest() : ring_.Run(10'000);
  }
  void TearDown() override { EXPECT_EQ(world_.broken(), std::nullopt); }

  bool RunUntil(const std::function<bool()>& holds, int64_t step_ms = 100) {
    for (int64_t ms = 0; ms < 60'000 && !holds(); ms += step_ms) ring_.Run(step_ms);
    return holds();
  }
  void Rest() {
    EXPECT_TRUE(RunUntil([this] { return !WhySitesDiffer(world_); }))
        << WhySitesDiffer(world_).value_or("");
  }
  // Returns when all nodes have noticed.
  void Cut() {
    SetCutOff(&world_, 1, true);
    ring_.Run(5000);
  }
  void Meet() {
    SetCutOff(&world_, 1, false);
    Rest();
  }

  static std::string TextOfAnswer(const Answer& answer) {
    if (const auto* const ran = std::get_if<ProgramAnswer>(&answer.result)) {
      std::string all;
      for (const std::string& text : TextsOf(ran->outcome.reply))
        all += all.empty() ? text : " " + text;
      return all;
    }
    if (const auto* const status = std::get_if<Status>(&answer.result)) return status->message;
    if (const auto* const quorum = std::get_if<NoQuorum>(&answer.result)) {
      return std::string("no quorum ") + quorum->which;
    }
    if (std::holds_alternative<Loading>(answer.result)) return "loading";
    return std::holds_alternative<Unknown>(answer.result) ? "unknown" : "done";
  }
  // A strict database takes longer to refuse than SmallWorld::Ask waits.
  std::string Await(int node, ClientOp op) {
    return TextOfAnswer(ring_.Ask(node, std::move(op), 10'000));
  }
  std::string Ask(int node, const Words& words, uint32_t db = 0, uint8_t sites = 0) {
    return Await(node, {0, MakeProgram({db, std::string(words[1])}, words), sites});
  }
  std::string Order(int node, SitesOperation operation) {
    return Await(node, {0, std::move(operation)});
  }
  std::string Home(int node, const std::string& site, bool force = false) {
    return Order(node, {SiteChange::kHome, site, {}, 1, force});
  }
  bool HasRecord(int node, const std::string& key) {
    return !world_.engine(node).Written(world_.node(node).Place({0, key})).empty();
  }
  uint64_t Sum(uint64_t StatusCounters::*counter) {
    uint64_t sum = 0;
    for (int node = 0; node < 6; ++node) sum += world_.node(node).counters().*counter;
    return sum;
  }
  SiteReport ReportOfB() { return world_.node(kA).SiteReports(world_.NowOf(kA)).at(1); }

  SmallWorld ring_;
  World& world_ = ring_.world;
};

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
  EXPECT_TRUE(world_.node(kA).state().home_sites.contains(1));
}

TEST_F(TwoSites, TwoChangedRingsStayApartAndShareTheirWrites) {
  Cut();
  for (const auto& [node, own, other] : {std::tuple(kA, "a", "b"), std::tuple(kB, "b", "a")}) {
    ASSERT_EQ(Order(node, {SiteChange::kAway, other, {}, 0, true}), "done");
    ASSERT_EQ(Home(node, own), "done");
  }
  SetCutOff(&world_, 1, false);
  ring_.Run(10'000);
  EXPECT_NE(world_.node(kA).state().ring_id, world_.node(kB).state().ring_id);
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  ring_.Run(100);
  EXPECT_EQ(ring_.Get(kB, "k"), "v");
}

TEST_F(TwoSites, ALeavingSiteHandsOverWhatItsQueueHasDropped) {
  Cut();
  ASSERT_TRUE(ring_.Set(kA, "k", "v"));
  ring_.Run(2 * kAgeMs);
  world_.set_tamper([](Delivery* delivery) {
    char& type = delivery->frame[delivery->frame.find('\n', delivery->frame.find('$')) + 1];
    if (static_cast<uint8_t>(type) == SiteWrites::kType) type = '\xff';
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

// Database 1 is strict, and its home site is b.
class TwoStrictSites : public TwoSites {
 protected:
  TwoStrictSites() {
    EXPECT_TRUE(Strict(true).starts_with("in a ring of several sites, a strict database needs"));
    EXPECT_EQ(Home(kA, "b"), "done");
    EXPECT_EQ(Ask(kA, {"set", "doomed", "v"}, 1), "OK");
    EXPECT_EQ(Strict(true), "done");
    EXPECT_EQ(Ask(kA, {"del", "doomed"}, 1), "1");
  }
  std::string Strict(bool on) { return Await(kA, {0, StrictOperation{1, on}}); }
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
    lag_ms = std::max(lag_ms, world_.node(node).SiteReports(world_.NowOf(node)).at(0).lag_ms);
  }
  EXPECT_GE(lag_ms, 1000);
  EXPECT_LE(lag_ms, 10'000);  // the time since the cut
  Meet();
  EXPECT_EQ(Ask(kA, {"get", "n"}, 1), "3");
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
  ASSERT_TRUE(RunUntil([this] { return world_.node(kB).state().home_sites.at(1).is_closed; }, 1));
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

class ThreeSites : public TwoSites {
 protected:
  static constexpr int kC = 6;
  ThreeSites() : TwoSites(3, 3) {
    for (int node = kC; node < kC + 3; ++node) world_.Start(node);
    Rest();
  }
};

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
  EXPECT_EQ(world_.node(kA).whole_state().members.size(), 3U);
}

}  // namespace
}  // namespace cartwheel::sim
