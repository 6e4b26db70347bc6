#include "cluster/replica/flush_sweep.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "storage/collection/collection.h"
#include "storage/collection/flushed.h"
#include "storage/memory/memory_engine.h"
#include "tests/times.h"

namespace cartwheel {
namespace {

class FlushSweepTest : public testing::Test {
 protected:
  FlushSweepTest() { replica_.set_notes_removals(true); }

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
    Events events{.next = {{9, 1}, 1}, .time = HybridClock::FromWall(written_ms)};
    Collection(ElementKind::kJson, {written_ms, 0}, &object, &events).Put(kRootName, "1");
    const KeyRef ref{PositionOf(1, "k", placement_), 1, "k"};
    ASSERT_TRUE(replica_.Merge(ref, std::move(object), {wall_ms_, flushed_[1]}));
  }
  // Another node, which has not heard of any flush, changes its collection "k" of database 1.
  void ChangeElsewhere(ElementKind kind, const std::function<void(Collection&)>& change) {
    Events events{.next = next_, .time = HybridClock::FromWall(++wall_ms_)};
    Collection collection(kind, {wall_ms_, 0}, &elsewhere_, &events);
    change(collection);
    next_ = events.next;
  }
  void AddElsewhere(const std::string& prefix, int members) {
    ChangeElsewhere(ElementKind::kSet, [&](Collection& set) {
      for (int i = 0; i < members; ++i) set.Put(prefix + std::to_string(i), "");
    });
  }
  void MergeFromElsewhere(uint64_t flushed_before) {
    const KeyRef ref{PositionOf(1, "k", placement_), 1, "k"};
    ASSERT_TRUE(replica_.Merge(ref, Object(elsewhere_), {wall_ms_, flushed_before}));
  }
  // The flush happens now, but this node hears of it only at HearOfFlush.
  void FlushUnheard() { flushed_[1] = HybridClock::FromWall(++wall_ms_); }
  void HearOfFlush() {
    sweep_.SetFlushes(flushed_, placement_);
    SweepAll();
  }
  Object Stored() { return replica_.RecordAt(PositionOf(1, "k", placement_)).value().object; }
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
  Object elsewhere_;
  Dot next_{{9, 1}, 1};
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

TEST_F(FlushSweepTest, AFlushedCollectionWithALaterExpiryIsNoKey) {
  ChangeElsewhere(ElementKind::kHash, [](Collection& hash) { hash.Put("field", "v"); });
  FlushUnheard();
  ChangeElsewhere(ElementKind::kHash, [](Collection& hash) { hash.SetExpiry(2 * kWall); });
  MergeFromElsewhere(0);
  ASSERT_EQ(ValuesOf(1), 1U);
  HearOfFlush();
  EXPECT_EQ(ValuesOf(1), 0U);
  EXPECT_TRUE(LacksTombstone(Stored()));  // so its home deletes it
  MergeFromElsewhere(flushed_[1]);
  EXPECT_EQ(ValuesOf(1), 0U);
}

TEST_F(FlushSweepTest, AFlushedCollectionThatArrivesWithALaterRemovalIsNoKey) {
  AddElsewhere("old", 3);
  Flush(1);
  SweepAll();
  ChangeElsewhere(ElementKind::kSet, [](Collection& set) { set.Remove("old0"); });
  MergeFromElsewhere(flushed_[1]);
  EXPECT_EQ(ValuesOf(1), 0U);
}

TEST_F(FlushSweepTest, OnlyTheElementsFromAfterTheFlushStay) {
  for (const int later : {2, 50}) {  // fewer and more than the flushed ones
    AddElsewhere("old" + std::to_string(later), 10);
    FlushUnheard();
    AddElsewhere("new" + std::to_string(later), later);
    MergeFromElsewhere(0);
    HearOfFlush();
    const Object stored = Stored();
    EXPECT_EQ(ValuesOf(1), 1U);
    EXPECT_EQ(stored.elements->Count(ElementKind::kSet), static_cast<size_t>(later));
    EXPECT_FALSE(MayHaveFlushed(stored, flushed_[1]));
    // A peer that has kept them loses them by the merge.
    std::string bytes;
    EncodeObject(stored, &bytes);
    Object received;
    ASSERT_TRUE(DecodeObject(bytes, &received));
    Object peer = elsewhere_;
    MergeInto(&peer, std::move(received));
    EXPECT_EQ(*peer.elements, *stored.elements);
  }
}

TEST_F(FlushSweepTest, AFlushedStringBesideALaterTombstoneIsNoKey) {
  Set(1, "k");
  FlushUnheard();
  elsewhere_.context.Add(next_);
  elsewhere_.siblings.push_back({.dot = next_,
                                 .time = HybridClock::FromWall(++wall_ms_),
                                 .operation = 99,
                                 .kind = Kind::kTombstone,
                                 .bytes = {}});
  MergeFromElsewhere(0);
  ASSERT_EQ(ValuesOf(1), 1U);
  HearOfFlush();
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
