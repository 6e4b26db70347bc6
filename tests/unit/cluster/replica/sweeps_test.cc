#include "cluster/replica/sweeps.h"

#include <gtest/gtest.h>

#include <vector>

#include "storage/record.h"
#include "tests/unit/cluster/replica/replica_fixture.h"
#include "tests/unit/cluster/replica/sweep_expired.h"

namespace cartwheel {
namespace {

TEST_F(ReplicaTest, SweepEmptiesWhatExpiredAndKeepsTheVersion) {
  for (int i = 0; i < 100; ++i) {
    NewVersion version = Value("bytes", {}, true);
    if (i % 2 == 0) version.expires_at_ms = kWall + 10 * i;
    Put("k" + std::to_string(i), std::move(version));
  }
  const uint64_t before = Get("k20").hash;
  const std::vector<Key> gone = SweepExpired(&*replica_, kWall + 500);
  EXPECT_EQ(gone.size(), 50U) << "a key is reported before its grace is over";
  EXPECT_NE(std::find(gone.begin(), gone.end(), Key{0, "k20"}), gone.end());
  for (int i = 0; i < 100; ++i) {
    const StoredVersion version = Get("k" + std::to_string(i));
    const bool emptied = i % 2 == 0 && i <= 50;
    EXPECT_EQ(version.object.siblings[0].bytes, emptied ? "" : "bytes") << i;
  }
  EXPECT_EQ(Get("k20").hash, before);
  uint64_t values = 0;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    values += engine_.ValueCount(0, static_cast<uint16_t>(slot));
  }
  EXPECT_EQ(values, 74U);
  EXPECT_EQ(SweepExpired(&*replica_, kWall + 5000).size(), 24U);
}

TEST_F(ReplicaTest, FlushedRecordsAreSweptAndDoNotComeBack) {
  const Object old = Put("k", Value("1"));
  const uint64_t flush = clock_.Tick(kWall);
  Put("new", Value("1"));
  Position from;
  EXPECT_FALSE(SweepFlushed(&engine_, UINT32_MAX, flush, 100, &from));
  EXPECT_EQ(Get("k").hash, 0U);
  EXPECT_NE(Get("new").hash, 0U);
  ASSERT_TRUE(replica_->Merge(Ref("k"), Object(old), {kWall, flush}).has_value());
  EXPECT_EQ(Get("k").hash, 0U);
}

TEST_F(ReplicaTest, SweepingGoesInSlices) {
  for (int i = 0; i < 10; ++i) Put("k" + std::to_string(i), Value("1"));
  const uint64_t flush = clock_.Tick(kWall);
  Position from;
  EXPECT_TRUE(SweepFlushed(&engine_, 0, flush, 40, &from));
  EXPECT_EQ(engine_.stats().records, 6U);
  EXPECT_TRUE(SweepFlushed(&engine_, 0, flush, 40, &from));
  EXPECT_FALSE(SweepFlushed(&engine_, 0, flush, 40, &from));
  EXPECT_EQ(engine_.stats().records, 0U);
}

// A stopwatch on which each look takes a whole slice.
int64_t SlowStopwatch() {
  static int64_t us = 0;
  return us += SliceTimer::kSliceUs;
}

TEST_F(ReplicaTest, ASliceEndsByTimeButMakesProgress) {
  for (int i = 0; i < 10; ++i) Put("k" + std::to_string(i), Value("1"));
  Position from;
  EXPECT_TRUE(SweepFlushed(&engine_, 0, clock_.Tick(kWall), 1000, &from, kLastPosition,
                           SliceTimer(SlowStopwatch)));
  EXPECT_GE(engine_.stats().records, 9U);
  EXPECT_NE(from, Position());
}

// Two sides of a network partition have given a counter an expiry. The later one holds.
TEST_F(ReplicaTest, ASweepLeavesANumberAloneUntilAllOfItIsOver) {
  Object object;
  for (uint64_t node = 8; node <= 9; ++node) {
    Sibling sibling;
    sibling.dot = {{node, 1}, 1};
    sibling.time = sibling.operation = node;
    sibling.expires_at_ms = kWall + (node == 8 ? 10 : 2000);
    sibling.bytes = "1";
    sibling.counter = Counter{.base = 5};
    PutInto(&object, {}, std::move(sibling));
  }
  ASSERT_TRUE(replica_->Merge(Ref("k"), std::move(object), view_));
  const uint64_t stored = engine_.sequences().applied;
  EXPECT_TRUE(SweepExpired(&*replica_, kWall + 500).empty());
  EXPECT_EQ(engine_.sequences().applied, stored) << "nothing was written";
  EXPECT_EQ(SweepExpired(&*replica_, kWall + 2000).size(), 1U);
}

TEST_F(ReplicaTest, ASweepDoesNotGiveDamageAFreshChecksum) {
  NewVersion version = Value("bytes", {}, true);
  version.expires_at_ms = kWall + 10;
  Put("k", std::move(version));
  const auto found = engine_.Get(Ref("k").position);
  std::string image((*found)->image);
  image[image.find("bytes")] ^= 1;
  engine_.Put(Ref("k").position, image);
  SweepExpired(&*replica_, kWall + 500);
  EXPECT_EQ((*engine_.Get(Ref("k").position))->image, image);
}

}  // namespace
}  // namespace cartwheel
