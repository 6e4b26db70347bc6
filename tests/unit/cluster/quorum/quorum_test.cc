#include <gtest/gtest.h>

#include "cluster/quorum/operations/read_op.h"
#include "cluster/shared/liveness.h"

namespace cartwheel {
namespace {

const Position kPosition = PositionOf(0, "k", Partitioner::kSlot);

Object Version(uint64_t node, uint64_t counter, const CausalContext& given = {}) {
  return DeltaOf(given, {.dot = {{node, 1}, counter},
                         .time = counter,
                         .operation = node * 100 + counter,
                         .bytes = std::to_string(counter)});
}

uint64_t HashOf(const Object& object) { return VersionHash(kPosition, object); }

TEST(ReadOpTest, IsEnoughWithRAnswersWhateverTheySay) {
  ReadOp op;
  op.Begin(kPosition, 2, 2);
  op.Add({1, 0, false, false}, Object());
  EXPECT_FALSE(op.Enough());
  op.Add({2, 0, false, false}, Object());
  EXPECT_TRUE(op.Enough());
  EXPECT_EQ(op.merged_hash(), 0U);
}

TEST(ReadOpTest, MergesConcurrentAnswers) {
  ReadOp op;
  op.Begin(kPosition, 2, 2);
  const Object a = Version(1, 1);
  const Object b = Version(2, 1);
  op.Add({1, HashOf(a), false, false}, Object(a));
  op.Add({2, HashOf(b), false, false}, Object(b));
  EXPECT_EQ(op.merged().siblings.size(), 2U);
  EXPECT_EQ(op.merged_hash(), HashOf(op.merged()));
  for (const ReadOp::Replied& replied : op.replied()) EXPECT_NE(replied.hash, op.merged_hash());
}

TEST(ReadOpTest, ANewerAnswerReplacesWhatItCovers) {
  ReadOp op;
  op.Begin(kPosition, 2, 2);
  const Object old = Version(1, 1);
  const Object fresh = Version(1, 2, old.context);
  op.Add({1, HashOf(fresh), false, false}, Object(fresh));
  op.Add({2, HashOf(old), false, false}, Object(old));
  EXPECT_EQ(op.merged(), fresh);
  EXPECT_EQ(op.merged_hash(), HashOf(fresh));
}

TEST(ReadOpTest, AReplicaThatIsBehindCountsOnlyIfOthersAreMissing) {
  ReadOp op;
  op.Begin(kPosition, 2, 2);
  op.Add({1, 0, false, true}, Object());
  op.Add({2, 0, false, false}, Object());
  EXPECT_FALSE(op.Enough());
  EXPECT_TRUE(op.CountBehind());
  EXPECT_TRUE(op.Enough());
  EXPECT_FALSE(op.AllReplicas());
}

TEST(ReadOpTest, SameCountsAsAnAnswer) {
  ReadOp op;
  op.Begin(kPosition, 2, 2);
  const Object a = Version(1, 1);
  op.Add({1, HashOf(a), false, false}, Object(a));
  op.AddSame({2, HashOf(a), false, false});
  EXPECT_TRUE(op.Enough());
  EXPECT_TRUE(op.HasReplied(2));
  EXPECT_FALSE(op.HasReplied(3));
}

class LivenessTest : public testing::Test {
 protected:
  LivenessTest() {
    std::vector<Member> members(2);
    members[0].id = 1;
    members[1].id = 2;
    liveness_.SetMembers(members, 0);
  }
  Liveness liveness_{1, 3000};
};

TEST_F(LivenessTest, AStrangerIsNotAliveAndOneselfAlwaysIs) {
  EXPECT_TRUE(liveness_.IsAlive(1));
  EXPECT_TRUE(liveness_.IsAlive(2));
  EXPECT_FALSE(liveness_.IsAlive(3));
}

TEST_F(LivenessTest, SilenceForNodeTimeoutIsDeathAndAnyWordIsLife) {
  liveness_.Expire(3000);
  EXPECT_TRUE(liveness_.IsAlive(2));
  liveness_.Expire(3001);
  EXPECT_FALSE(liveness_.IsAlive(2));
  liveness_.Heard(2, 3002);
  EXPECT_TRUE(liveness_.IsAlive(2));
}

TEST_F(LivenessTest, OnlyAnAnswerClearsASuspicion) {
  liveness_.Suspect(2);
  EXPECT_FALSE(liveness_.IsAlive(2));
  liveness_.Heard(2, 10);
  EXPECT_FALSE(liveness_.IsAlive(2));
  liveness_.Answered(2, 20);
  EXPECT_TRUE(liveness_.IsAlive(2));
}

TEST_F(LivenessTest, PeersAreProbedNowAndThen) {
  EXPECT_EQ(liveness_.ToProbe(1000), std::vector<NodeId>{2});
  EXPECT_TRUE(liveness_.ToProbe(1499).empty());
  EXPECT_EQ(liveness_.ToProbe(1500), std::vector<NodeId>{2});
}

TEST_F(LivenessTest, APeerThatMissesAPingStallsUntilItAnswers) {
  using Doubted = Liveness::Doubted;
  EXPECT_EQ(liveness_.Doubt(2, 30'000, 1000), Doubted::kPing);
  EXPECT_EQ(liveness_.Doubt(2, 30'000, 15'999), Doubted::kWait);
  EXPECT_TRUE(liveness_.IsPrompt(2));
  EXPECT_EQ(liveness_.Doubt(2, 30'000, 16'000), Doubted::kStalls);
  EXPECT_FALSE(liveness_.IsPrompt(2));
  EXPECT_TRUE(liveness_.IsAlive(2)) << "it is not down for that";
  liveness_.Heard(2, 17'000);
  EXPECT_FALSE(liveness_.IsPrompt(2));
  liveness_.Answered(2, 18'000);
  EXPECT_TRUE(liveness_.IsPrompt(2));
}

TEST_F(LivenessTest, APeerThatAnswersAnythingDoesNotStall) {
  liveness_.Doubt(2, 30'000, 1000);
  liveness_.Answered(2, 2000);
  EXPECT_EQ(liveness_.Doubt(2, 30'000, 20'000), Liveness::Doubted::kPing);
  EXPECT_TRUE(liveness_.IsPrompt(2));
}

TEST_F(LivenessTest, PatienceGoesByWhatIsUsual) {
  constexpr int64_t kSecond = 1'000'000;
  EXPECT_GE(liveness_.PatienceUs(2), 400'000) << "nothing is known yet";
  int64_t now_us = kSecond;
  liveness_.Measure(2, 500, now_us);
  EXPECT_EQ(liveness_.PatienceUs(2), 30'000);
  // Ten pings that one stall of six seconds held up.
  for (int i = 0; i < 10; ++i) liveness_.Measure(2, 6 * kSecond, now_us + kSecond);
  EXPECT_LT(liveness_.PatienceUs(2), 70'000);
  for (int i = 2; i < 8; ++i) liveness_.Measure(2, 500, now_us + i * kSecond);
  EXPECT_LT(liveness_.PatienceUs(2), 40'000);
  // A way that takes 50 ms from now on.
  for (int i = 8; i < 14; ++i) liveness_.Measure(2, 50'000, now_us + i * kSecond);
  EXPECT_GT(liveness_.PatienceUs(2), 150'000);
}

TEST_F(LivenessTest, OurOwnPauseIsNobodysSilence) {
  liveness_.Forgive(60000);
  liveness_.Expire(60000);
  EXPECT_TRUE(liveness_.IsAlive(2));
}

TEST_F(LivenessTest, TransitionsAreToldOnce) {
  EXPECT_TRUE(liveness_.TakeTransitions().empty());
  liveness_.Suspect(2);
  const auto transitions = liveness_.TakeTransitions();
  ASSERT_EQ(transitions.size(), 1U);
  EXPECT_EQ(transitions[0].id, 2U);
  EXPECT_FALSE(transitions[0].alive);
  EXPECT_TRUE(liveness_.TakeTransitions().empty());
}

}  // namespace
}  // namespace cartwheel
