// The rise of a ring's feature level, in rings whose nodes run different releases.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster/membership/membership_image.h"
#include "cluster/ring/state_changes.h"
#include "cluster/ring/state_rules.h"
#include "tests/releases.h"
#include "tests/unit/cluster/membership/membership_cluster.h"

namespace cartwheel {
namespace {

// A ring of three, of the last release. Its nodes wait for DYN.UPGRADE, unless a test sets a
// delay.
class Levels : public testing::Test {
 protected:
  void SetUp() override {
    for (NodeId id = 1; id <= 3; ++id) {
      NodeOptions& options = cluster.Add(id, {1, 2, 3}).options;
      options.release = old_;
      options.upgrade_delay_ms = 0;
    }
    for (NodeId id = 1; id <= 3; ++id) cluster.Boot(id);
    cluster.Run(10'000);
    ASSERT_TRUE(cluster.OneRing({1, 2, 3}));
    Ping();
  }

  // In a whole node, pings spread the releases.
  void Ping() {
    for (NodeId at = 1; at <= 3; ++at) {
      for (NodeId peer = 1; peer <= 3; ++peer) {
        if (!cluster[at].up || !cluster[peer].up) continue;
        cluster[at].membership->SetRelease(cluster.now(), peer, cluster[peer].options.release);
      }
    }
  }
  void Restart(NodeId id, const Release& release) {
    ASSERT_LE(cluster[id].stored_level, release.highest_level);
    cluster[id].options.release = release;
    cluster.Boot(id);
    Ping();
  }
  void RestartAll(const Release& release, int64_t delay_ms = 0) {
    for (NodeId id = 1; id <= 3; ++id) {
      cluster[id].options.upgrade_delay_ms = delay_ms;
      Restart(id, release);
    }
  }
  void Upgrade(NodeId id, uint64_t op) {
    cluster.Call(id, [&](Membership* m, Effects* out) { m->Upgrade(cluster.now(), op, out); });
  }
  // Runs until node 1 has pledged, which it does before it asks the others to.
  void UpgradeUntilPledged() {
    Upgrade(1, 1);
    for (int ms = 0; ms < 100 && cluster[1].stored_level == old_level_; ++ms) cluster.Run(1);
    ASSERT_EQ(cluster[1].stored_level, kHighestLevel);
  }
  void ExpectLevel(uint32_t level) {
    for (NodeId id = 1; id <= 3; ++id) {
      EXPECT_EQ(cluster[id].state().level, level) << id;
      EXPECT_EQ(cluster[id].stored_level, level) << id;
    }
  }
  bool ErrorHas(NodeId id, uint64_t op, const std::string& part) {
    return ErrorOf(cluster, id, op).find(part) != std::string::npos;
  }

  const Release old_ = kLastRelease;
  const uint32_t old_level_ = old_.highest_level;
  Cluster cluster;
};

TEST(NewRings, BeginAtTheFoundersHighestLevel) {
  Cluster cluster;
  MakeThree(cluster);
  EXPECT_EQ(cluster[2].state().level, kHighestLevel);
  EXPECT_EQ(cluster[2].stored_level, kHighestLevel);
}

TEST(LoneNodes, RiseOnlyAfterTheirPledgeIsOnTheDisk) {
  Cluster cluster;
  NodeOptions& options = cluster.Add(1, {}).options;
  options.release = kLastRelease;
  cluster.Boot(1);
  cluster.Run(1000);
  options.release = kThisRelease;
  cluster.Boot(1);
  cluster.Call(1, [&](Membership* m, Effects* out) {
    m->Upgrade(cluster.now(), 1, out);
    m->Tick(cluster.now(), out);
    // The node puts the pledge into its effects, and the turn goes on.
    ASSERT_TRUE(m->TakeDirty());
    ASSERT_EQ(m->NeededLevel(), kHighestLevel);
    out->control = m->Durable();
    m->Tick(cluster.now(), out);
  });
  EXPECT_EQ(cluster[1].state().level, kOldestLevel);
  cluster.Run(200);
  EXPECT_EQ(cluster[1].state().level, kHighestLevel);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 1, 1));
}

TEST_F(Levels, NewReleasesStoreTheOldFormsUntilTheRise) {
  const std::string before = cluster[2].disk;
  RestartAll(kThisRelease);
  cluster.Run(60'000);
  ExpectLevel(old_level_);
  EXPECT_EQ(cluster[2].disk, before);
}

TEST_F(Levels, TheCommandAnswersWhenAllKnowTheNewLevel) {
  RestartAll(kThisRelease);
  Upgrade(1, 1);
  for (int ms = 0; ms < 1000 && cluster[1].answers.empty(); ++ms) cluster.Run(1);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 1, 1));
  ExpectLevel(kHighestLevel);
  EXPECT_EQ(cluster[3].state().history.front().what, fmt::format("LEVEL {}", kHighestLevel));
  Upgrade(2, 2);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 2, 2));
}

TEST_F(Levels, CommandsAtAllNodesRaiseTheLevelOnce) {
  RestartAll(kThisRelease);
  const uint64_t epoch = cluster[1].state().epoch;
  for (NodeId id = 1; id <= 3; ++id) Upgrade(id, 1);
  cluster.Run(20'000);
  for (NodeId id = 1; id <= 3; ++id) EXPECT_TRUE(AnsweredWith<Done>(cluster, id, 1));
  ExpectLevel(kHighestLevel);
  EXPECT_EQ(cluster[1].state().epoch, epoch + 1);
}

TEST_F(Levels, OldAndSilentMembersAreNamedAndNobodyPledges) {
  Restart(1, kThisRelease);
  Restart(2, kThisRelease);
  cluster.Lose(2);
  const uint64_t epoch = cluster[1].state().epoch;
  Upgrade(1, 1);
  cluster.Run(2100);
  EXPECT_TRUE(ErrorHas(1, 1, fmt::format("from level {} to {}", old_level_, old_level_ + 1)));
  EXPECT_TRUE(ErrorHas(1, 1, FormatNodeId(2) + " (10.0.0.1:7002) does not answer"));
  EXPECT_TRUE(
      ErrorHas(1, 1, FormatNodeId(3) + " (10.0.0.1:7003) runs Cartwheel " + VersionText(old_)));
  EXPECT_FALSE(ErrorHas(1, 1, FormatNodeId(1)));
  ExpectLevel(old_level_);
  EXPECT_EQ(cluster[1].state().epoch, epoch);
}

TEST_F(Levels, AMemberThatGoesBackAfterTheSurveyStopsTheRiseAndFreesAll) {
  RestartAll(kThisRelease);
  UpgradeUntilPledged();
  Restart(3, old_);
  cluster.Run(1000);
  EXPECT_EQ(cluster[2].stored_level, kHighestLevel);
  cluster.Run(1500);
  EXPECT_TRUE(ErrorHas(1, 1, FormatNodeId(3)));
  ExpectLevel(old_level_);
}

TEST_F(Levels, PledgesEndIfTheRaiserDies) {
  RestartAll(kThisRelease);
  UpgradeUntilPledged();
  cluster.Lose(1);
  cluster.Run(100);
  EXPECT_EQ(cluster[2].stored_level, kHighestLevel);
  cluster.Run(10'000);
  EXPECT_EQ(cluster[2].stored_level, old_level_);
  cluster.Boot(1);
  EXPECT_EQ(cluster[1].stored_level,
            kHighestLevel);  // it cannot know yet what the others have decided
  cluster.Run(3000);
  ExpectLevel(old_level_);
}

TEST_F(Levels, AnotherChangeMakesTheRiseBeginAgain) {
  RestartAll(kThisRelease);
  cluster.Flush(2, 7, std::nullopt);
  Upgrade(1, 1);
  cluster.Run(3000);
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 2, 7));
  EXPECT_TRUE(AnsweredWith<Done>(cluster, 1, 1));
  ExpectLevel(kHighestLevel);
}

TEST_F(Levels, TheDelayBeginsAnewAfterARollback) {
  RestartAll(kThisRelease, 60'000);
  cluster.Run(50'000);
  Restart(3, old_);
  cluster.Run(20'000);
  Restart(3, kThisRelease);
  cluster.Run(59'000);
  ExpectLevel(old_level_);
  cluster.Run(2000);
  ExpectLevel(kHighestLevel);
}

TEST_F(Levels, AMemberThatIsDownBlocksTheRiseUntilItReturns) {
  RestartAll(kThisRelease, 10'000);
  cluster.Lose(3);
  cluster.Run(60'000);
  ExpectLevel(old_level_);
  EXPECT_EQ(cluster[1].Count("(10.0.0.1:7003) does not answer"), 1);
  Restart(3, kThisRelease);
  cluster.Run(9000);
  ExpectLevel(old_level_);
  cluster.Run(9000);
  ExpectLevel(kHighestLevel);
}

TEST_F(Levels, OneMemberWithoutADelayKeepsTheLevelForTheCommand) {
  RestartAll(kThisRelease, 1000);
  cluster[2].options.upgrade_delay_ms = 0;
  cluster.Run(30'000);
  ExpectLevel(old_level_);
  EXPECT_TRUE(cluster[1].Logged("has upgrade-delay 0"));
  Upgrade(3, 1);
  cluster.Run(1000);
  ExpectLevel(kHighestLevel);
}

TEST_F(Levels, TheLongestDelayCountsAndARestartBeginsItAgain) {
  RestartAll(kThisRelease, 1000);
  cluster[2].options.upgrade_delay_ms = 60'000;
  cluster.Run(50'000);
  Restart(2, kThisRelease);
  cluster.Run(59'000);
  ExpectLevel(old_level_);
  EXPECT_FALSE(cluster[1].Logged("cannot rise"));
  cluster.Run(2000);
  ExpectLevel(kHighestLevel);
}

TEST_F(Levels, AnOldReleaseJoinsOnlyBeforeTheRise) {
  RestartAll(kThisRelease);
  cluster.Add(4, {1}).options.release = old_;
  cluster.Boot(4);
  cluster.Run(3000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3, 4}));
  cluster.Lose(4);
  cluster.Remove(1, 1, {4});
  cluster.Run(3000);
  Upgrade(1, 2);
  cluster.Run(1000);
  ExpectLevel(kHighestLevel);

  cluster.Add(5, {1}).options.release = old_;
  cluster.Boot(5);
  cluster.Run(3000);
  EXPECT_EQ(cluster[5].stopped, fmt::format("the ring is at level {}, and Cartwheel {} supports "
                                            "levels up to {}: upgrade the joining node",
                                            kHighestLevel, VersionText(old_), old_level_));
  // A request from before the rise may still be on its way.
  JoinRequest late{cluster[1].state().ring_id, cluster[5].options.self};
  late.release = old_;
  cluster.Forge(5, 1, late);
  cluster.Run(3000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3}));
}

TEST_F(Levels, AnEmptyRingOfOneGivesUpItsLevelToJoin) {
  cluster.Add(4, {});
  cluster.Boot(4);
  EXPECT_EQ(cluster[4].stored_level, kHighestLevel);
  EXPECT_EQ(cluster[4].membership->LevelOfPeers(), kOldestLevel);
  cluster.Join(4, 1, Cluster::AddressOf(1));
  cluster.Run(3000);
  EXPECT_TRUE(cluster.OneRing({1, 2, 3, 4}));
  EXPECT_EQ(cluster[4].stored_level, old_level_);
}

// The test answers for a ring that the last release runs at level 3.
TEST(RingsOfLowerLevels, AreNotAskedToTakeANewNode) {
  for (const bool is_too_old : {true, false}) {
    Cluster cluster;
    cluster.Add(2, {1});
    cluster.Boot(2);
    const std::string address = ToString(Cluster::AddressOf(1));
    const std::string test = "level of " + address;
    const SeedAnswer answer{.asked = address,
                            .ring = 77,
                            .epoch = 1,
                            .members = 1,
                            .settings = cluster[2].options.settings,
                            .refusal = {}};
    const auto has_asked = [&cluster] {
      const std::optional<JoinTarget> target = DecodeMembershipImage(cluster[2].disk)->target;
      return target && target->ring != 0;
    };
    cluster.Forge(1, 2, answer);
    EXPECT_FALSE(has_asked());
    SeedAnswer tested = answer;
    tested.asked = test;
    if (!is_too_old) tested.refusal = "the ring is at level 4";
    tested.refused_for_good = !is_too_old;
    cluster.Forge(1, 2, tested);
    cluster.Forge(1, 2, answer);
    EXPECT_EQ(has_asked(), !is_too_old);
    EXPECT_EQ(cluster[2].Logged("that ring is below level 4"), is_too_old);
  }
}

TEST_F(Levels, AStateAboveTheReleaseIsRefused) {
  std::string risen;
  EncodeState(WithLevel(cluster[1].state(), old_level_ + 1, {1, 0}), &risen);
  cluster.Forge(1, 2, StatePush{false, false, risen});
  EXPECT_EQ(cluster[2].membership->refused_states(), 1);
  ExpectLevel(old_level_);
}

TEST(ProvisionalKeys, AreReplacedOnceEvenIfTheyDiffer) {
  Cluster cluster;
  MakeThree(cluster);
  ClusterState provisional = cluster[1].state();
  provisional.key_is_provisional = true;
  cluster.ExpectLies();
  for (NodeId id = 1; id <= 3; ++id) {
    provisional.context_key.fill(static_cast<char>('p' + id));
    MembershipImage image;
    EncodeState(provisional, &image.state);
    cluster[id].disk = EncodeMembershipImage(image);
  }
  cluster.SetLossPercent(30);
  for (NodeId id = 1; id <= 3; ++id) cluster.Boot(id);
  cluster.Run(30'000);
  ASSERT_TRUE(cluster.OneRing({1, 2, 3}));
  const ClusterState& keyed = cluster[1].state();
  EXPECT_EQ(keyed.epoch, provisional.epoch + 1);
  EXPECT_FALSE(keyed.key_is_provisional);
  EXPECT_EQ(keyed.context_key, cluster[keyed.history.front().proposer].options.context_key);

  ClusterState back = WithFlush(keyed, 0, 1, {1, 0});
  back.key_is_provisional = true;
  EXPECT_FALSE(CheckFollows(keyed, back, INT64_MAX));
  EXPECT_EQ(WithBranch(back, keyed).context_key, keyed.context_key);
  EXPECT_FALSE(WithBranch(back, keyed).key_is_provisional);
}

TEST_F(Levels, NeverFall) {
  const ClusterState old = cluster[1].state();
  const ClusterState risen = WithLevel(old, kHighestLevel, {1, 0});
  const ClusterState branch = WithFlush(WithFlush(old, 0, 1, {2, 0}), 0, 2, {2, 0});
  EXPECT_TRUE(CheckFollows(old, risen, INT64_MAX));
  EXPECT_EQ(CheckFollows(risen, branch, INT64_MAX).error().message, "its level has gone back");
  EXPECT_EQ(WithBranch(branch, risen).level, kHighestLevel);
}

}  // namespace
}  // namespace cartwheel
