#include "cluster/replica/flush_sweep.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

#include "storage/collection/collection.h"
#include "storage/memory/memory_engine.h"
#include "tests/times.h"

namespace cartwheel {
namespace {

class FlushSweepTest : public testing::Test {
 protected:
  void Set(uint32_t db, const std::string& key, Kind kind = Kind::kValue, NodeId hint_for = 0) {
    NewVersion version{.operation = ++operation_,
                       .context = {},
                       .plain = true,
                       .kind = kind,
                       .expires_at_ms = 0,
                       .bytes = kind == Kind::kValue ? "v" : ""};
    const KeyRef ref{PositionOf(db, key, placement_), db, key, hint_for};
    ASSERT_TRUE(replica_.Mint(ref, std::move(version), {wall_ms_, 0}));
  }
  // Another node's document "k" of database 1 arrives.
  void MergeRoot(int64_t written_ms) {
    Object object;
    Events events{.next = {{9, 1}, 1}, .time = HybridClock::FromWall(written_ms), .level = 3};
    Collection(ElementKind::kJson, {written_ms, 0}, &object, &events).Put(kRootName, "1");
    const KeyRef ref{PositionOf(1, "k", placement_), 1, "k"};
    ASSERT_TRUE(replica_.Merge(ref, std::move(object), {wall_ms_, flushed_[1]}));
  }
  void Flush(uint32_t db) {
    flushed_[db] = HybridClock::FromWall(++wall_ms_);
    sweep_.SetFlushes(flushed_, placement_);
    ++wall_ms_;
  }
  uint64_t ValuesOf(uint32_t db) const {
    return replica_.ValueCount(db, *placement_.SlotOfAll(db));
  }
  void SweepAll() {
    while (sweep_.NextDeadline() != INT64_MAX) sweep_.Tick({.mono_us = sweep_.NextDeadline()});
  }

  int64_t wall_ms_ = kWall;
  uint64_t operation_ = 0;
  std::map<uint32_t, uint64_t> flushed_;
  const KeyPlacement placement_{Partitioner::kSlot, {1, 15}};
  MemoryEngine engine_;
  HybridClock clock_;
  StatusCounters counters_;
  Replica replica_{7, &engine_, &clock_, Births(0, kWall), {}, &counters_};
  FlushSweep sweep_{&replica_};
};

TEST_F(FlushSweepTest, AFlushedRootBesideALaterTombstoneIsSwept) {
  wall_ms_ = kWall + 100;
  Set(1, "k", Kind::kTombstone);
  MergeRoot(kWall);
  ASSERT_EQ(ValuesOf(1), 1U);
  wall_ms_ = kWall;
  Flush(1);
  EXPECT_EQ(ValuesOf(1), 0U);
}

TEST_F(FlushSweepTest, AFlushedRootThatArrivesAfterTheSweepIsNoKey) {
  Flush(1);
  SweepAll();
  Set(1, "k", Kind::kTombstone);
  MergeRoot(kWall);
  EXPECT_EQ(ValuesOf(1), 0U);
}

TEST_F(FlushSweepTest, ADatabaseThatStaysTogetherIsSweptWithoutTheOthers) {
  uint32_t last = 1;  // the database that a walk over all keys comes to last
  for (uint32_t db = 2; db <= 15; ++db) {
    if (*placement_.SlotOfAll(db) > *placement_.SlotOfAll(last)) last = db;
  }
  for (int i = 0; i < 50'000; ++i) Set(0, std::to_string(i));
  for (int i = 0; i < 500; ++i) Set(last, std::to_string(i));
  const uint16_t slot = *placement_.SlotOfAll(last);
  ASSERT_EQ(engine_.ValueCount(last, slot), 500U);
  Flush(last);
  EXPECT_EQ(engine_.ValueCount(last, slot), 0U);
  EXPECT_EQ(engine_.stats().records, 50'000U);
  EXPECT_EQ(sweep_.NextDeadline(), INT64_MAX);
}

TEST_F(FlushSweepTest, DropsTheHintsOfTheFlushedDatabaseOnly) {
  for (const uint32_t db : {0, 1, 2}) Set(db, "k", Kind::kValue, 9);
  const uint64_t bytes = replica_.hints().bytes();
  for (const uint32_t db : {1, 0}) {
    Flush(db);
    SweepAll();
  }
  EXPECT_EQ(replica_.hints().records(), 1U);
  EXPECT_EQ(replica_.hints().bytes(), bytes / 3);
  EXPECT_TRUE(replica_.hints().AnyIn(*placement_.SlotOfAll(2)));
}

TEST_F(FlushSweepTest, CountsOnlyWhatWasWrittenSinceWhileOldValuesAreDropped) {
  constexpr int kKeys = 20'000;
  sweep_.SetFlushes({}, placement_);  // the start
  for (const uint32_t flushed : {9U, UINT32_MAX}) {
    for (int i = 0; i < kKeys; ++i) Set(9, std::to_string(i));
    Set(8, "in another database");
    ASSERT_GE(ValuesOf(9), uint64_t{kKeys});
    Flush(flushed);
    ASSERT_NE(sweep_.NextDeadline(), INT64_MAX);
    EXPECT_EQ(ValuesOf(9), 0U);
    EXPECT_EQ(ValuesOf(8), flushed == 9 ? 1U : 0U);
    for (int i = 0; i < kKeys; i += 1000) Set(9, std::to_string(i));  // over old values
    Set(9, "new");
    Set(9, "new");
    Set(9, "deleted");
    Set(9, "deleted", Kind::kTombstone);
    Set(9, "1", Kind::kTombstone);
    EXPECT_EQ(ValuesOf(9), kKeys / 1000 + 1U);
    SweepAll();
    EXPECT_EQ(ValuesOf(9), kKeys / 1000 + 1U);
    EXPECT_EQ(engine_.ValueCount(9, *placement_.SlotOfAll(9)), kKeys / 1000 + 1U);
  }
}

TEST_F(FlushSweepTest, AfterAStartWhatWasWrittenSinceTheFlushCounts) {
  Set(9, "old");
  flushed_[9] = HybridClock::FromWall(++wall_ms_);
  ++wall_ms_;
  for (int i = 0; i < 20'000; ++i) Set(9, std::to_string(i));
  sweep_.SetFlushes(flushed_, placement_);
  EXPECT_GE(ValuesOf(9), 20'000U);
  SweepAll();
  EXPECT_EQ(ValuesOf(9), 20'000U);
}

}  // namespace
}  // namespace cartwheel
