#include "cluster/tracking/change_follower.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "cluster/tracking/change_reporter.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/node/ring_of_three.h"

namespace cartwheel {
namespace {

// The reporter stands for node 2.
class ChangeFollowerTest : public testing::Test, protected RingOfThree {
 protected:
  ChangeFollowerTest() {
    for (const NodeId node : {2, 3}) context_.liveness.Answered(node, 0);
    follower_.SetActive(true);
  }

  NodeStep step() { return {{now_us_, 1}, &effects_}; }
  // The keys that the follower has announced since the last call. "*" means all keys.
  std::string Announced() {
    const ChangedKeys changed = std::exchange(effects_.changed, {});
    std::string text = changed.all ? "*" : "";
    for (const Key& key : changed.keys) text += key.bytes;
    return text;
  }
  std::string Stored(NodeId node) {
    follower_.Note(step(), node, change_);
    return Announced();
  }
  std::string After(int64_t us) {
    now_us_ += us;
    follower_.Tick(step());
    effects_.outbox.Clear();
    return Announced();
  }
  std::string Reported() {
    reporter_.Flush(step());
    const Outbox outbox = std::exchange(effects_.outbox, {});
    for (const Send& send : outbox.sends) {
      const FrameReader frame(outbox.FrameOf(send));
      ChangeReport report;
      EXPECT_TRUE(Decode(frame.fields(), &report));
      follower_.OnReport(step(), 2, report);
    }
    return Announced();
  }
  std::string Asked() {
    reporter_.OnRequest(step(), 1);
    return Reported();
  }

  const KeyChange change_ = {{0, "k"}, 7};
  int64_t now_us_ = 0;
  Effects effects_;
  ChangeFollower follower_{&context_};
  ChangeReporter reporter_{&context_};
};

TEST_F(ChangeFollowerTest, AVersionIsAnnouncedOnceWhenEveryReadFindsIt) {
  Asked();
  EXPECT_EQ(Stored(1), "");
  EXPECT_EQ(Stored(1), "");
  EXPECT_EQ(Stored(4), "");
  reporter_.Note(step(), change_);
  EXPECT_EQ(Reported(), "k");
  EXPECT_EQ(Stored(3), "");
  EXPECT_EQ(After(ChangeFollower::kGatherUs), "");
}

TEST_F(ChangeFollowerTest, AWriteOfADeadCoordinatorIsAnnouncedEachTimeItSpreads) {
  for (const NodeId node : {1, 2}) {
    EXPECT_EQ(Stored(node), "");
    EXPECT_EQ(After(ChangeFollower::kGatherUs), "k");
  }
}

TEST_F(ChangeFollowerTest, ALostReportChangesAllKeys) {
  EXPECT_EQ(Asked(), "*");
  EXPECT_EQ(Asked(), "");
  reporter_.Note(step(), change_);
  reporter_.Flush(step());
  effects_.outbox.Clear();
  EXPECT_EQ(Asked(), "*");
}

TEST_F(ChangeFollowerTest, ASilentPeerChangesAllKeysOnceAndAgainWhenItReturns) {
  Asked();
  for (const NodeId node : {2, 3}) context_.liveness.Suspect(node);
  EXPECT_EQ(After(ChangeFollower::kSilenceUs), "*");
  EXPECT_EQ(After(ChangeFollower::kSilenceUs), "");
  EXPECT_EQ(Asked(), "*");
}

TEST_F(ChangeFollowerTest, ALivePeerThatNeverReportsChangesAllKeysAgainAndAgain) {
  EXPECT_EQ(After(1), "");
  EXPECT_EQ(After(ChangeFollower::kSilenceUs), "*");
  EXPECT_EQ(After(ChangeFollower::kSilenceUs), "*");
}

TEST_F(ChangeFollowerTest, ReportsEndWithTheLease) {
  Asked();
  now_us_ += ChangeReporter::kLeaseUs;
  Reported();
  EXPECT_FALSE(reporter_.has_followers());
  EXPECT_EQ(Asked(), "*");
}

TEST_F(ChangeFollowerTest, APeerThatMissesAFlushIsNotFollowed) {
  Asked();
  EXPECT_FALSE(follower_.FollowsAll());
  ++state_.epoch;
  follower_.OnReport(step(), 3, {1, state_.epoch, {}});
  EXPECT_FALSE(follower_.FollowsAll());
  Reported();
  EXPECT_TRUE(follower_.FollowsAll());
}

}  // namespace
}  // namespace cartwheel
