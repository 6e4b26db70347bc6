#include "cluster/quorum/operations/write_op.h"

#include <gtest/gtest.h>

#include <vector>

namespace cartwheel {
namespace {

TEST(WriteOpTest, CountsDistinctNodes) {
  WriteOp op;
  op.Begin(2);
  op.Stored(1);
  op.Stored(1);
  EXPECT_EQ(op.answered(), 1);
  op.Stored(2);
  EXPECT_EQ(op.answered(), 2);
  EXPECT_TRUE(op.HasStored(2));
  EXPECT_FALSE(op.HasStored(3));
}

TEST(WriteOpTest, CountsOfEachSetOfReplicasWhoIsInIt) {
  WriteOp op;
  op.Begin(2);
  const NodeId serving[] = {1, 2, 3};
  const NodeId target[] = {2, 3, 4};
  op.Stored(1);
  op.Stored(2);
  EXPECT_EQ(op.CountOf(serving), 2);
  EXPECT_EQ(op.CountOf(target), 1);
  op.Stored(4);
  EXPECT_EQ(op.CountOf(serving), 2);
  EXPECT_EQ(op.CountOf(target), 2);
  EXPECT_EQ(op.CountOf(target, 4), 1);
  EXPECT_EQ(op.ReplicasOf(target), 2);
}

TEST(WriteOpTest, AFallbackCountsInThePlacementOfItsReplica) {
  WriteOp op;
  op.Begin(2);
  const NodeId serving[] = {1, 2, 3};
  const NodeId target[] = {2, 3, 4};
  op.Stored(9, 1);
  EXPECT_TRUE(op.HasFallbackFor(1));
  EXPECT_FALSE(op.HasFallbackFor(4));
  EXPECT_EQ(op.CountOf(serving), 1);
  EXPECT_EQ(op.CountOf(target), 0);
  EXPECT_EQ(op.ReplicasOf(serving), 0);
}

TEST(WriteOpTest, AFallbackIsEnoughButNoReplica) {
  WriteOp op;
  op.Begin(2);
  const NodeId replicas[] = {1, 2, 3};
  op.Stored(1);
  EXPECT_FALSE(op.Enough(replicas));
  op.Stored(9, 2);
  EXPECT_TRUE(op.Enough(replicas));
  EXPECT_FALSE(op.Enough(replicas, 1));
  EXPECT_FALSE(op.AllReplicas(replicas));
  op.Stored(3);
  EXPECT_TRUE(op.AllReplicas(replicas));
}

TEST(WriteOpTest, NeedsNoMoreCopiesThanThereAreReplicas) {
  WriteOp op;
  op.Begin(2);
  const NodeId alone[] = {1};
  EXPECT_TRUE(op.Enough({}));
  EXPECT_FALSE(op.Enough(alone));
  op.Stored(1);
  EXPECT_TRUE(op.Enough(alone));
}

TEST(WriteOpTest, InMotionAnotherHolderStandsInForOneReplicaThatIsDown) {
  WriteOp op;
  op.Begin(3);
  const NodeId serving[] = {1, 2, 3};
  using Down = std::vector<NodeId>;
  op.Stored(1);
  op.Stored(4);
  EXPECT_FALSE(op.EnoughInMotion(serving, Down{2, 3}));
  op.Stored(9, 2);
  EXPECT_TRUE(op.EnoughInMotion(serving, Down{2, 3}));
  EXPECT_FALSE(op.EnoughInMotion(serving, Down{2, 3}, 4));
  EXPECT_FALSE(op.EnoughInMotion(serving, Down{2})) << "node 2 has its fallback, and node 3 lives";
  EXPECT_FALSE(op.EnoughInMotion(serving, Down{1})) << "node 1 has stored the write";
}

TEST(WriteOpTest, MayBeEnoughWhileAskedNodesHaveNotFailed) {
  WriteOp op;
  op.Begin(2);
  const NodeId replicas[] = {1, 2, 3};
  const NodeId failed[] = {2};
  std::vector<Asked> asked = {{.node = 1}, {.node = 2}, {.node = 8}};
  op.Stored(1);
  EXPECT_TRUE(op.MayBeEnough(replicas, asked, {}));
  EXPECT_FALSE(op.MayBeEnough(replicas, asked, failed));
  asked.push_back({.node = 9, .hint_for = 2});
  EXPECT_TRUE(op.MayBeEnough(replicas, asked, failed));
}

}  // namespace
}  // namespace cartwheel
