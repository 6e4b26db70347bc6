#include "cluster/shared/forgetting.h"

#include <gtest/gtest.h>

#include "tests/unit/cluster/node/ring_of_three.h"

namespace cartwheel {
namespace {

// Node 1 has last voted at the time 1000.
class ForgettingTest : public testing::Test, public RingOfThree {
 protected:
  ForgettingTest() { forgetting_.Restore(1000, 0, true); }

  bool StopsAfterPing(NodeId from, uint64_t ring, uint64_t forgotten_ms, uint64_t voted_ms = 9000) {
    const Ping ping{.stamp = {}, .ring = ring, .forgotten_ms = forgotten_ms, .voted_ms = voted_ms};
    forgetting_.OnPing(kNow, from, ping, &effects_);
    return effects_.stops_at_once;
  }

  static constexpr Now kNow{0, 5000};
  Forgetting& forgetting_ = context_.forgetting;
  Effects effects_;
};

TEST_F(ForgettingTest, OnlyALaterTimeOfAMemberOfItsRingStopsANode) {
  EXPECT_FALSE(StopsAfterPing(2, state_.ring_id, 1000));
  EXPECT_FALSE(StopsAfterPing(2, state_.ring_id + 1, 1001));
  EXPECT_FALSE(StopsAfterPing(9, state_.ring_id, 1001));
  EXPECT_TRUE(StopsAfterPing(2, state_.ring_id, 1001));
}

TEST_F(ForgettingTest, AStrangersWordCountsOnceItIsAMember) {
  EXPECT_FALSE(StopsAfterPing(4, state_.ring_id, 1001));
  state_.members.emplace_back().id = 4;
  forgetting_.OnState(kNow, false, &effects_);
  EXPECT_TRUE(effects_.stops_at_once);
}

TEST_F(ForgettingTest, AVoteIsStoredAndCoversItsPoll) {
  forgetting_.OnPoll(kNow, 7000);
  EXPECT_TRUE(forgetting_.TakeDirty(kNow));
  forgetting_.OnPoll(kNow, 7000);
  EXPECT_FALSE(forgetting_.TakeDirty(kNow));
  EXPECT_FALSE(StopsAfterPing(2, state_.ring_id, 7000));
}

TEST_F(ForgettingTest, AJoinerTakesTheTimeOfItsNewRing) {
  forgetting_.OnDropped(1000);
  forgetting_.OnState(kNow, true, &effects_);
  EXPECT_EQ(forgetting_.ToTell(2), 0U);
  EXPECT_FALSE(StopsAfterPing(2, state_.ring_id, 8000));
  EXPECT_EQ(forgetting_.voted_ms(), 8000);
}

TEST_F(ForgettingTest, APeerIsAnOldCopyWhileItsVoteIsTooEarly) {
  forgetting_.OnDropped(1000);
  StopsAfterPing(2, state_.ring_id, 0, 999);
  EXPECT_TRUE(forgetting_.IsOldCopy(2));
  StopsAfterPing(2, state_.ring_id, 0, 1000);
  EXPECT_FALSE(forgetting_.IsOldCopy(2));
}

}  // namespace
}  // namespace cartwheel
