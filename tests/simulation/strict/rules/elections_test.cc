// Who may become the home of a strict database, also after a possible loss of data.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

// Node 2 promises node 1's ballot, but gets none of its batches. Node 0 learns nothing of it.
void DeposeTheFirstHome(HandRing* ring) {
  ring->Only({1, 2});
  ring->Lose(&HandFrame::Is<FeedRequest>);
  ASSERT_TRUE(ring->RunUntilElected(1));
  ring->LoseNothing();
}

TEST(StrictElections, AReplicaRefusesABallotBelowItsPromise) {
  HandRing ring;
  DeposeTheFirstHome(&ring);
  ring.Only({0, 2});
  EXPECT_EQ(ring.ReplyTo(ring.Begin(0, {"set", "k", "v"})), kUnanswered);
  EXPECT_TRUE(ring.Has(0, "k"));
  EXPECT_FALSE(ring.Has(2, "k"));
}

TEST(StrictElections, APromiseOutlivesARestart) {
  HandRing ring;
  DeposeTheFirstHome(&ring);
  ring.Restart(2);
  ring.Only({0, 2});
  EXPECT_EQ(ring.ReplyTo(ring.Begin(0, {"set", "k", "v"})), kUnanswered);
  EXPECT_TRUE(ring.Has(0, "k"));
  EXPECT_FALSE(ring.Has(2, "k"));
}

TEST(StrictElections, NoCandidateWinsWithAVoterThatIsAhead) {
  HandRing ring;
  ring.Only({0, 2});
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  ring.Only({1, 2});
  // Node 2 votes, but cannot stand.
  ring.Lose([](const HandFrame& frame) { return frame.from == 2 && frame.Is<SerialRequest>(); });
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), kCallFailed);
  ring.LoseNothing();
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "v");
}

TEST(StrictElections, ANewHomeRunsNoCallBeforeItsFirstBatchIsChosen) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  ring.Begin(0, {"set", "k", "not chosen"});
  ring.Restart(0);
  ASSERT_TRUE(ring.RunUntilElected(0));
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), kCallFailed);
  ring.Begin(0, {"set", "next", "v"});
  EXPECT_FALSE(ring.Has(0, "next"));
  ring.Only({1, 2});
  ring.LoseNothing();
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "(nil)");
}

// The home and node 2 acknowledge a write of `k`. Then node 2 starts from an older directory.
void LoseAWriteWith(size_t home, HandRing* ring) {
  ring->CopyDisk(2);
  ring->Only({home, 2});
  ASSERT_EQ(ring->Ask(home, {"set", "k", "v"}), "OK");
  ring->Restart(2, Loss::kSinceCopy);
}

TEST(StrictRecovery, ARestoredReplicaCompletesNoMajority) {
  HandRing ring;
  LoseAWriteWith(0, &ring);
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), kCallFailed);
  ring.Only({0, 1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "v");
}

TEST(StrictRecovery, ARestoredReplicaFirstLearnsAllPromises) {
  HandRing ring;
  LoseAWriteWith(1, &ring);
  ring.Only({0, 2});
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), kCallFailed);
  ring.Only({0, 1, 2});
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "v");
}

TEST(StrictRecovery, ARestoredReplicaCountsOnlyAtTheHomesSerial) {
  HandRing ring;
  LoseAWriteWith(0, &ring);
  ring.Only({0, 1, 2});
  ring.Lose(&HandFrame::Feeds);
  ring.Run(HandRing::kTimeoutMs);
  ring.LoseNothing();
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), kCallFailed);
  ring.Only({0, 1, 2});
  ring.Run(4 * HandRing::kTimeoutMs);
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "v");
}

TEST(StrictRecovery, TheBestCopyServesAfterAllHaveLostPower) {
  HandRing ring;
  ring.CopyDisk(0);
  ring.CopyDisk(1);
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  ring.CopyDisk(2);
  for (size_t node = 0; node < 3; ++node) ring.Restart(node, Loss::kSinceCopy);
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "v");
}

}  // namespace
}  // namespace cartwheel::sim
