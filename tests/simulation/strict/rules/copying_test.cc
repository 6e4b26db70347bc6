// A follower copies a strict database. Most tests force that by a restart, which empties the home's
// tail.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

void WriteSeveralPieces(HandRing* ring) {
  const std::string value(20'000, 'v');
  for (int key = 0; key < 50; ++key) ring->Begin(0, {"set", std::to_string(key), value});
}

void CopyAllButTheLastPiece(HandRing* ring) {
  ring->Lose([](const HandFrame& frame) {
    return frame.As<PieceResponse>().value_or(PieceResponse()).is_last;
  });
  ASSERT_TRUE(ring->RunUntil([ring] { return !ring->lost().empty(); }));
  ring->LoseNothing();
}

// Afterwards the home knows a chosen serial above that of node 2, so that node copies in steps.
void LeaveTheLastNodeBehind(HandRing* ring) {
  ring->Only({0, 1});
  WriteSeveralPieces(ring);
  ring->Restart(0);
  ASSERT_TRUE(ring->RunUntilElected(0));
  ASSERT_EQ(ring->Ask(0, {"set", "k", "v"}), "OK");
  ring->Only({0, 1, 2});
}

TEST(StrictCopying, ACopyUndoesWhatADeposedHomeWroteAlone) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "chosen"}), "OK");
  ring.Only({0});
  ASSERT_EQ(ring.Ask(0, {"mset", "k", "alone", "new", "alone"}), kCallFailed);
  ring.Only({1, 2});
  ASSERT_EQ(ring.Ask(1, {"get", "k"}), "chosen");
  ring.Only({0, 1});
  ASSERT_EQ(ring.Ask(1, {"set", "other", "v"}), "OK");
  ring.Only({0, 2});
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "chosen");
  EXPECT_EQ(ring.Ask(0, {"get", "new"}), "(nil)");
}

TEST(StrictCopying, APieceWaitsForTheBatchesUpToItsSerial) {
  HandRing ring;
  LeaveTheLastNodeBehind(&ring);
  ring.Lose(&HandFrame::Is<PieceRequest>);
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  const std::vector<HandFrame> request = ring.lost();
  ring.Lose([](const HandFrame& frame) { return frame.to == 2 && frame.Feeds(); });
  ASSERT_EQ(ring.Ask(0, {"set", "k", "later"}), "OK");
  ring.Deliver(request);
  EXPECT_EQ(ring.Sum(2), 0U);
  ring.Deliver(ring.lost());
  EXPECT_EQ(ring.Sum(2), ring.Sum(0));
}

TEST(StrictCopying, AFollowerKeepsASerialThatAMajorityMayNeed) {
  HandRing ring;
  ring.Only({0, 1});
  ASSERT_EQ(ring.Ask(0, {"set", "k", "chosen"}), "OK");
  ring.Only({0});
  ring.Begin(0, {"set", "other", "alone"});
  ring.Restart(0);
  ring.Only({0, 1});
  CopyAllButTheLastPiece(&ring);
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(2, {"get", "k"}), "chosen");
}

TEST(StrictCopying, ACopyWithASerialStoresNoSinglePiece) {
  HandRing ring;
  ring.Only({0});
  WriteSeveralPieces(&ring);
  ring.Restart(0);
  ring.Only({0, 1});
  CopyAllButTheLastPiece(&ring);
  EXPECT_EQ(ring.Sum(1), 0U);
  ring.Deliver(ring.lost());
  EXPECT_EQ(ring.Sum(1), ring.Sum(0));
}

TEST(StrictCopying, AHalfMadeCopyHasNoSerial) {
  HandRing ring;
  LeaveTheLastNodeBehind(&ring);
  CopyAllButTheLastPiece(&ring);
  ASSERT_NE(ring.Sum(2), 0U);
  ring.Restart(2);
  ring.Only({1, 2});
  ring.Lose([](const HandFrame& frame) { return frame.from == 2 && frame.Is<SerialResponse>(); });
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  EXPECT_TRUE(ring.lost()[0].As<SerialResponse>()->serial.empty());
}

TEST(StrictCopying, AHalfMadeCopyIsNoLostDisk) {
  HandRing ring;
  LeaveTheLastNodeBehind(&ring);
  CopyAllButTheLastPiece(&ring);
  ring.CopyDisk(2);
  ring.Restart(2, Loss::kSinceCopy);
  ring.Restart(1, Loss::kAll);
  ring.Restart(0);
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "v");
}

TEST(StrictCopying, AHalfMadeCopyNeverServes) {
  HandRing ring;
  LeaveTheLastNodeBehind(&ring);
  CopyAllButTheLastPiece(&ring);
  ring.Restart(0, Loss::kAll);
  ring.Restart(1, Loss::kAll);
  ring.Restart(2);
  EXPECT_EQ(ring.Ask(2, {"get", "k"}), kCallFailed);
}

// Only the first home has the key's last version, and that record is damaged.
void DamageAWriteThatWasNotChosen(HandRing* ring) {
  ASSERT_EQ(ring->Ask(0, {"set", "k", "chosen"}), "OK");
  ring->Only({0});
  ring->Begin(0, {"set", "k", "alone"});
  ring->Damage(0, "k");
  ring->Restart(0);
}

TEST(StrictCopying, ADamagedWriteThatWasNotChosenReplacesNoIntactOne) {
  HandRing ring;
  DamageAWriteThatWasNotChosen(&ring);
  ring.Only({0, 1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "chosen");
}

TEST(StrictCopying, TheIntactOneOfTwoReplicasPassesOverSuchAWrite) {
  HandRing ring(2);
  DamageAWriteThatWasNotChosen(&ring);
  ring.Only({0, 1});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "chosen");
}

TEST(StrictCopying, ACopyWithSuchDamageWaitsForAllReplicas) {
  HandRing ring;
  DamageAWriteThatWasNotChosen(&ring);
  ring.Only({0, 1});
  EXPECT_EQ(ring.Ask(1, {"get", "other"}), kCallFailed);
  ring.Only({0, 1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "chosen");
}

TEST(StrictCopying, AKeyThatAllHaveLostDelaysNoLaterElection) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  for (size_t node = 0; node < 3; ++node) ring.Damage(node, "k");
  ASSERT_EQ(ring.Ask(0, {"get", "k"}), kCallFailed);
  ring.Run(HandRing::kTimeoutMs);
  ring.Only({0, 1});
  ASSERT_EQ(ring.Ask(0, {"set", "other", "v"}), "OK");
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(2, {"get", "other"}), "v");
}

TEST(StrictCopying, AListingWaitsForAKeyWithADamagedHead) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  ring.disk(0).Flip(ring.node(0).keys().Place({HandRing::kDb, "k"}), kRecordFlagsAt, 1);
  ring.Await(ring.Submit(0, ScanOperation{.db = HandRing::kDb, .count = 10}));
  EXPECT_FALSE(ring.disk(0).HasDamaged());
  EXPECT_TRUE(ring.Has(0, "k"));
}

}  // namespace
}  // namespace cartwheel::sim
