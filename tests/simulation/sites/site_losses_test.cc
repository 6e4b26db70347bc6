// A site knows what it lacks, and what the others lack.
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

#include "cluster/messages/site_messages.h"
#include "tests/simulation/sites/two_sites.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SiteLosses : public TwoSites {
 protected:
  using State = SiteReport::State;

  void Restart(std::initializer_list<int> nodes, Loss loss) {
    for (const int node : nodes) world_.Crash(node, loss);
    for (const int node : nodes) world_.Start(node);
  }
  SiteReport Row(int node, size_t site) {
    return world_.node(node).status().SiteReports(world_.NowOf(node)).at(site);
  }
  std::string FirstServed(int node) {
    EXPECT_TRUE(RunUntil([&] { return world_.node(node).cluster().HasData(); }, 1));
    return Ask(node, {"get", "old"});
  }
  // Site a writes and deletes during a cut, its queues drop that, and site b is back in reach. No
  // comparison arrives.
  void LoseWrites() {
    Cut();
    EXPECT_EQ(Ask(kA, {"del", "old"}), "1");
    EXPECT_EQ(Ask(kA, {"sadd", "set", "m"}), "1");
    ring_.Run(3000);
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(SiteQuestion::kType)) delivery->Lose();
    });
    SetCutOff(&world_, 1, false);
    ring_.Run(6000);
    EXPECT_EQ(Ask(kB, {"get", "old"}), "v");
  }
};

TEST_F(SiteLosses, AnEmptiedSiteLoadsBeforeItServes) {
  Restart({3, 4, 5}, Loss::kAll);
  EXPECT_EQ(Ask(kB, {"del", "old"}), "loading");
  EXPECT_EQ(Await(kB, {0, BackupOperation{}}), "loading");
  EXPECT_NE(world_.node(kB).status().JudgeHealth().why_not_ready.find("has lost"),
            std::string::npos);
  EXPECT_EQ(FirstServed(kB), "v");
  Rest();
}

TEST_F(SiteLosses, OneWholeReplicaSuffices) {
  Cut();
  Restart({3, 4}, Loss::kAll);
  ring_.Run(100);
  for (const int node : {3, 4, 5}) EXPECT_EQ(Row(node, 1).state, State::kNormal) << node;
  EXPECT_EQ(Ask(kB, {"get", "old"}), "v");
}

TEST_F(SiteLosses, ASiteLoadsWhileItsOnlyWholeReplicaIsDown) {
  world_.Crash(5, Loss::kNothing);
  Restart({3, 4}, Loss::kAll);
  EXPECT_EQ(FirstServed(kB), "v");
}

TEST_F(SiteLosses, AllSitesServeIfAllAreEmptied) {
  Restart({0, 1, 2, 3, 4, 5}, Loss::kAll);
  world_.Crash(2, Loss::kAll);
  ring_.Run(8000);
  for (const int node : {0, 1, 3, 4, 5}) {
    EXPECT_TRUE(world_.node(node).cluster().HasData()) << node;
    for (const size_t site : {0U, 1U}) EXPECT_EQ(Row(node, site).state, State::kNormal) << node;
  }
  EXPECT_EQ(Ask(kB, {"get", "old"}), "(nil)");
  // The rounds of site a wait for its third replica, because the two others are behind.
  world_.Start(2);
  Rest();
  for (int node = 0; node < 6; ++node) EXPECT_EQ(Ask(node, {"get", "old"}), "(nil)") << node;
}

TEST_F(SiteLosses, ASiteThatHearsNoOtherServesAndRemembersItsLoss) {
  Cut();
  Restart({3, 4, 5}, Loss::kAll);
  EXPECT_EQ(FirstServed(kB), "(nil)");
  EXPECT_EQ(Ask(kB, {"set", "new", "v"}), "OK");
  Restart({3, 4, 5}, Loss::kNothing);
  ring_.Run(10'000);
  EXPECT_EQ(Row(kB, 1).state, State::kEmptied);
  const Answer backup = ring_.Ask(kB, {0, BackupOperation{}});
  EXPECT_EQ(std::get<BackupAnswer>(backup.result).partitions_behind, 16U);
  Meet();
  EXPECT_EQ(Ask(kB, {"get", "old"}), "v");
  EXPECT_EQ(Ask(kA, {"get", "new"}), "v");
}

TEST_F(SiteLosses, AnEmptiedHomeSiteGrantsNoLockAgain) {
  EXPECT_EQ(Home(kA, "b"), "done");
  EXPECT_EQ(Ask(kA, {"setnx", "lock", "first"}, 1, 2), "1");
  Restart({3, 4, 5}, Loss::kAll);
  std::string reply;
  RunUntil([&] { return (reply = Ask(kA, {"setnx", "lock", "second"}, 1)).size() == 1; }, 10);
  EXPECT_EQ(reply, "0");
}

TEST_F(SiteLosses, EveryNodeShowsBothFiguresAlsoAfterACrash) {
  ring_.Run(30'000);
  EXPECT_LT(Row(kB, 0).behind_ms, 3000);
  SetCutOff(&world_, 1, true);
  EXPECT_EQ(Ask(kA, {"incr", "n"}), "1");
  ring_.Run(20'000);
  for (int round = 0; round < 2; ++round) {
    for (int node = 0; node < 6; ++node) {
      const int64_t ms = node < kB ? Row(node, 1).lag_ms : Row(node, 0).behind_ms;
      EXPECT_GE(ms, 20'000) << node;
      EXPECT_LE(ms, 23'000) << node;
    }
    Restart({0, 1, 2, 3, 4, 5}, Loss::kNothing);
  }
}

TEST_F(SiteLosses, TheLagEndsAlthoughANodeIsDown) {
  world_.Crash(2, Loss::kNothing);
  ring_.Run(1500);
  EXPECT_GT(ReportOfB().lag_ms, 0);
  EXPECT_TRUE(RunUntil([this] { return ReportOfB().lag_ms == 0; }));
}

TEST_F(SiteLosses, AProgramThatChangesNothingSendsItsResult) {
  LoseWrites();
  EXPECT_EQ(Ask(kA + 1, {"sadd", "set", "m"}, 0, 2), "0");
  EXPECT_EQ(Ask(kB, {"smembers", "set"}), "m");
  EXPECT_EQ(Ask(kA, {"del", "never"}, 0, 2), "0");
}

TEST_F(SiteLosses, ARepeatedDeleteSendsItsTombstone) {
  LoseWrites();
  EXPECT_EQ(Await(kA + 2, {0, DeleteOperation{{0, "old"}}, 2}), "done");
  EXPECT_EQ(Ask(kB, {"get", "old"}), "(nil)");
}

TEST_F(SiteLosses, ADeleteOfSeveralKeysSendsAllTombstones) {
  LoseWrites();
  EXPECT_EQ(Ask(kA, {"set", "{old}2", "v"}), "OK");
  EXPECT_EQ(Ask(kA, {"del", "old", "{old}2"}, 0, 2), "1");
  EXPECT_EQ(Ask(kB, {"get", "old"}), "(nil)");
}

TEST_F(SiteLosses, ARepeatedDeleteFailsWhileTheOtherSiteHasTheKey) {
  SetCutOff(&world_, 1, true);
  for (const int node : {0, 1}) {
    EXPECT_EQ(Await(node, {0, DeleteOperation{{0, "old"}}, 2}), "no quorum S");
  }
}

TEST_F(SiteLosses, ARepeatedDeleteWaitsInAStrictDatabase) {
  EXPECT_EQ(Home(kA, "a"), "done");
  EXPECT_EQ(Await(kA, {0, StrictOperation{1, true, true}}), "done");
  Rest();
  EXPECT_EQ(Ask(kA, {"set", "k", "v"}, 1, 2), "OK");
  EXPECT_EQ(Ask(kB, {"del", "never"}, 1, 2), "0");
  SetCutOff(&world_, 1, true);
  EXPECT_EQ(Ask(kA, {"del", "k"}, 1), "1");
  EXPECT_EQ(Ask(kA, {"del", "k"}, 1, 2), "no quorum S");
}

TEST_F(SiteLosses, AFlushDuringACutIsRefusedAndDeletesNothing) {
  Cut();
  EXPECT_TRUE(Await(kA, {0, FlushOperation{}}).starts_with("no quorum"));
  Meet();
  for (const int node : {kA, kB}) EXPECT_EQ(Ask(node, {"get", "old"}), "v");
}

class NewSiteBounds : public TwoSites {
 protected:
  NewSiteBounds() : TwoSites(2) {}

  // Site b has all its nodes, but cannot end its join.
  void BeginJoin() {
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(SiteMarks::kType)) delivery->Lose();
    });
    world_.Start(kB + 2);
    ring_.Run(5000);
  }
  // The node sleeps through a change, the join's end, and a write that stays in site b.
  void Oversleep(int node) {
    BeginJoin();
    world_.Pause(node, world_.now_us() + 600 * kSecond);
    EXPECT_EQ(Await(kA, {0, FlushOperation{}}), "done");
    world_.set_tamper(nullptr);
    ASSERT_TRUE(RunUntil([this] { return world_.node(kB).cluster().HasData(); }));
    ring_.Run(1000);
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(SiteWrites::kType)) delivery->Lose();
    });
    EXPECT_EQ(Ask(kB, {"set", "new", "v"}), "OK");
    ring_.Run(5000);
    world_.ResumeAll();
    ring_.Run(3000);
  }
};

TEST_F(NewSiteBounds, DoNotRiseByAnOutdatedStateInAnOldSite) {
  Oversleep(kA + 2);
  EXPECT_GE(ReportOfB().behind_ms, 8000);
}

TEST_F(NewSiteBounds, DoNotRiseByAnOutdatedStateInTheNewSite) {
  Oversleep(kB + 2);
  EXPECT_GE(ReportOfB().behind_ms, 8000);
}

TEST_F(NewSiteBounds, PutNoSiteBehindWhileAJoiningNodeIsDown) {
  BeginJoin();
  world_.Crash(kB + 2, Loss::kNothing);
  ring_.Run(10'000);
  EXPECT_EQ(ReportOfB().state, SiteReport::State::kJoining);
  EXPECT_LT(ReportOfB().behind_ms, 2000);
}

}  // namespace
}  // namespace cartwheel::sim
