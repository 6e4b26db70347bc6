// Only whole, stored batches change a strict database, in their order. They also carry its time.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

TEST(StrictBatches, NoMergeChangesARecord) {
  HandRing ring;
  Object object;
  PutInto(&object, {}, {.dot = {{1, 1}, 1}, .time = 1, .operation = 1, .bytes = "v"});
  std::string encoded;
  EncodeObject(object, &encoded);
  MergeRequest merge;
  merge.epoch = ring.node(0).cluster().state().epoch;
  merge.stamp = ring.StampOf(1);
  merge.key = "k";
  merge.object = encoded;
  for (const uint32_t db : {0U, HandRing::kDb}) {
    merge.db = db;
    ring.Tell(1, 0, merge);
    EXPECT_EQ(ring.Has(0, "k", db), db != HandRing::kDb);
  }
}

TEST(StrictBatches, AFollowerSkipsNoBatch) {
  HandRing ring;
  ring.Only({0, 2});
  ASSERT_EQ(ring.Ask(0, {"set", "first", "1"}), "OK");
  ring.Only({0, 1});
  ASSERT_EQ(ring.Ask(0, {"set", "second", "2"}), "OK");
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "first"}), "1");
  EXPECT_EQ(ring.Ask(1, {"get", "second"}), "2");
}

// LargeWritesTest shows that joined writes survive a crash together.
TEST(StrictBatches, EachReplicaJoinsTheWritesOfABatch) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"mset", "a", "1", "b", "2"}), "OK");
  for (size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(ring.disk(node).joined, ring.disk(node).written());
  }
}

TEST(StrictBatches, AWriteWaitsForBothDisks) {
  HandRing ring;
  ring.Only({0, 1});
  for (size_t coordinator = 0; coordinator < 2; ++coordinator) {
    for (size_t slow = 0; slow < 2; ++slow) {
      ring.disk(slow).stalls = true;
      const uint64_t write = ring.Begin(coordinator, {"set", "k", "v"});
      ring.Run(2 * HandRing::kTimeoutMs);
      EXPECT_EQ(ring.ReplyTo(write), kUnanswered) << "at " << coordinator << ", disk " << slow;
      ring.disk(slow).stalls = false;
      EXPECT_EQ(ring.Await(write), "OK");
    }
  }
}

TEST(StrictBatches, TimeNeverGoesBackBehindABatch) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v", "px", "100"}), "OK");
  ring.Run(200);
  ASSERT_EQ(ring.Ask(0, {"set", "later", "v"}), "OK");
  ring.SetClocksBack(60'000);
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "(nil)");
}

TEST(StrictBatches, NoLaterHomeShowsAKeyThatAReadSawExpired) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v", "px", "100"}), "OK");
  ring.Run(200);
  ASSERT_EQ(ring.Ask(0, {"get", "k"}), "(nil)");
  ring.SetClocksBack(60'000);
  ring.Only({1, 2});
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "(nil)");
}

}  // namespace
}  // namespace cartwheel::sim
