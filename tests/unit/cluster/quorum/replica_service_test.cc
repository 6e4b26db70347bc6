#include "cluster/quorum/replica_service.h"

#include <gtest/gtest.h>

#include "tests/unit/cluster/repair/replica_peers.h"

namespace cartwheel {
namespace {

constexpr int64_t kOldestMs = 60'000;

// Node 1 sends its copy of "k" to node 2. Deliver's result becomes the answer's `stored`.
class LateMergeTest : public testing::Test {
 protected:
  LateMergeTest() : peers_(2) {
    // Quick messages show how far the two clocks are apart.
    peers_.Set(1, "before", "v");
    peers_.Repair(1, 1);
    peers_.Run(1000);
    const Object object = peers_.Set(1, "k", "v");
    EncodeObject(object, &object_);
    peers_.Call(1, [&](const NodeStep& step) { stamp_ = peers_[1].context.StampOf(step.now); });
  }

  bool Deliver() {
    bool merged = false;
    peers_.Call(2, [&](const NodeStep& step) {
      const MergeRequest request{.request = 7,
                                 .epoch = peers_[2].context.epoch(),
                                 .stamp = stamp_,
                                 .db = 0,
                                 .key = "k",
                                 .object = object_};
      merged = peers_[2].service.OnMerge(step, 1, request);
    });
    return merged;
  }

  ReplicaPeers peers_;
  std::string object_;
  Stamp stamp_;
};

TEST_F(LateMergeTest, ADelayedMessageIsMerged) {
  peers_[1].up = peers_[2].up = false;  // nothing else brings it
  peers_.Run(kOldestMs - 2000);
  EXPECT_TRUE(Deliver());
  EXPECT_EQ(peers_.Get(2, "k"), "v");
}

TEST_F(LateMergeTest, AMessageThatMayOutliveATombstoneIsRefused) {
  peers_[1].up = peers_[2].up = false;
  peers_.Run(kOldestMs + 2000);
  EXPECT_FALSE(Deliver());
  EXPECT_EQ(peers_.Get(2, "k"), "");
  EXPECT_EQ(peers_[2].counters().merges_too_late, 1U);
}

}  // namespace
}  // namespace cartwheel
