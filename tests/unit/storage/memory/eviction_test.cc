#include <gtest/gtest.h>

#include <string>

#include "storage/memory/memory_engine.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

Object ValueOfNode(uint64_t node, size_t bytes, int64_t expires_at_ms = 0) {
  return DeltaOf({}, {.dot = {{node, 7}, 1},
                      .time = 5,
                      .operation = 9,
                      .expires_at_ms = expires_at_ms,
                      .bytes = std::string(bytes, 'v')});
}

TEST(RecordPacker, GivesBackEveryImageAsItCame) {
  RecordPacker packer;
  std::string buffer;
  for (uint64_t node = 1; node < 100; ++node) {
    Object object = ValueOfNode(node, node * 13 % 120, node % 3 == 0 ? 12345 : 0);
    // The birth is 7, so some times are too far from it for the shortest form.
    object.siblings[0].time = uint64_t{1} << node % 60;
    if (node % 7 == 0) MergeInto(&object, ValueOfNode(node + 1, 1));
    const Position position{1, node, 2};
    for (const uint64_t mark : {0, 7, 8}) {
      const std::string image = EncodeRecord(position, node % 2 * 300, "key", object, mark);
      for (const Position& place : {position, HintPosition(1, position)}) {
        EXPECT_EQ(packer.ImageOf(place, packer.Pack(place, image), &buffer), image);
      }
    }
  }
}

TEST(RecordPacker, NeedsTwentyFiveBytesBesideAShortKeyAndValue) {
  const std::string image = EncodeRecord({}, 0, std::string(16, 'k'), ValueOfNode(1, 16), 7);
  EXPECT_LE(RecordPacker().Pack({}, image).bytes().size(), 16U + 16 + 25);
}

TEST(RecordPacker, LeavesALargerRecordAsItIs) {
  const std::string image = EncodeRecord({}, 0, "key", ValueOfNode(1, 100), 7);
  EXPECT_EQ(RecordPacker().Pack({}, image).bytes(), image);
}

class Eviction : public testing::Test {
 protected:
  // Database 1 stays together. Database 2 is never evicted.
  static Position At(int key, uint32_t db = 0) {
    return PositionOf(db, std::to_string(key), {Partitioner::kSlot, {1, 1}});
  }
  void Put(int key, int64_t expires_at_ms = 0, uint32_t db = 0, size_t bytes = 10) {
    const Object object = ValueOfNode(1, bytes, expires_at_ms);
    engine_.Put(At(key, db), EncodeRecord(At(key, db), db, std::to_string(key), object, 0));
    if (expires_at_ms != 0) engine_.NoteExpiry(At(key, db));
  }
  void ShrinkTo(uint64_t percent) {
    engine_.set_max_bytes(engine_.stats().memory_bytes * percent / 100);
    while (const auto victim = engine_.NextVictim()) engine_.Drop(*victim);
  }
  int Held(int first, int end, uint32_t db = 0) {
    int held = 0;
    for (int key = first; key < end; ++key) held += engine_.Get(At(key, db))->has_value() ? 1 : 0;
    return held;
  }

  MemoryEngine engine_{{.evictable_dbs = 2}};
};

TEST_F(Eviction, LruKeepsTheKeysThatWereUsedLast) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kLeastRecent}});
  for (int key = 0; key < 1000; ++key) Put(key);
  engine_.set_time(3'000'000);
  EXPECT_EQ(engine_.UseOf(At(0)).idle_s, 3U);
  for (int key = 0; key < 200; ++key) engine_.Touch(At(key));
  ShrinkTo(50);
  EXPECT_GT(Held(0, 200), 195);
  EXPECT_FALSE(engine_.Full());
}

// So many keys are drawn in batches, with their neighbours.
TEST_F(Eviction, LruFindsTheIdleKeysWhetherTheyShareASlotOrNot) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kLeastRecent}});
  for (const uint32_t hot_db : {0, 1}) {
    engine_.set_time(hot_db * 2'000'000);
    for (int key = 0; key < 10'000; ++key) Put(key / 2, 0, key % 2);
    engine_.set_time(hot_db * 2'000'000 + 1'000'000);
    for (int key = 0; key < 5000; ++key) engine_.Touch(At(key, hot_db));
    ShrinkTo(70);
    EXPECT_GT(Held(0, 5000, hot_db), 4975);
    ShrinkTo(1);
  }
}

TEST_F(Eviction, LfuKeepsTheKeysThatWereUsedOftenAndForgetsInTime) {
  engine_.Configure({.policy = {Evicts::kAll, EvictionOrder::kLeastFrequent}, .lfu_log_factor = 0});
  for (int key = 0; key < 200; ++key) Put(key);
  for (int use = 0; use < 2000; ++use) engine_.Touch(At(use % 200));
  engine_.set_time(120'000'000);
  EXPECT_EQ(engine_.UseOf(At(0)).frequency, 5 + 10 - 2);
  for (int key = 200; key < 1000; ++key) Put(key);
  ShrinkTo(50);
  EXPECT_GT(Held(0, 200), 195);
}

TEST_F(Eviction, ACopyTakesOverUsesThatAreOlderThanThisEngine) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kLeastFrequent}});
  Put(0);
  engine_.SetUse(At(0), {.idle_s = 600, .frequency = 20});
  EXPECT_EQ(engine_.UseOf(At(0)).idle_s, 600U);
  EXPECT_EQ(engine_.UseOf(At(0)).frequency, 20);
}

TEST_F(Eviction, LfuTakesTheLargerOfEqualKeys) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kLeastFrequent}});
  for (int key = 0; key < 1000; ++key) Put(key, 0, 0, key < 500 ? 10 : 2000);
  ShrinkTo(60);
  EXPECT_GT(Held(0, 500), 490);
}

TEST_F(Eviction, TtlTakesTheSoonestExpiryAndNoKeyWithout) {
  engine_.Configure({{Evicts::kExpiring, EvictionOrder::kSoonestExpiry}});
  for (int key = 0; key < 1000; ++key) Put(key, key < 200 ? 0 : key, 1);
  ShrinkTo(70);
  EXPECT_GT(Held(800, 1000, 1), 195);
  ShrinkTo(1);
  EXPECT_EQ(Held(0, 200, 1), 200);
  EXPECT_EQ(Held(200, 1000, 1), 0);
  EXPECT_TRUE(engine_.Full());
}

TEST_F(Eviction, AVolatilePolicyTakesTombstonesBeforeOlderValues) {
  engine_.Configure({{Evicts::kExpiring, EvictionOrder::kLeastRecent}});
  Put(100, 1000);
  engine_.set_time(1'000'000);
  Object tombstone = ValueOfNode(1, 0);
  tombstone.siblings[0].kind = Kind::kTombstone;
  for (int key = 0; key < 100; ++key) {
    engine_.Put(At(key), EncodeRecord(At(key), 0, std::to_string(key), tombstone, 0));
  }
  engine_.set_time(2'000'000);
  ShrinkTo(20);
  EXPECT_FALSE(engine_.Full());
  EXPECT_EQ(Held(100, 101), 1);
}

TEST_F(Eviction, RandomTreatsOneLargeSlotAsManySmallOnes) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kRandom}});
  for (int key = 0; key < 3000; ++key) Put(key / 3, 0, key % 3);
  ShrinkTo(67);
  EXPECT_NEAR(Held(0, 1000, 0), 500, 60);
  EXPECT_NEAR(Held(0, 1000, 1), 500, 60);
  EXPECT_EQ(Held(0, 1000, 2), 1000);
}

TEST_F(Eviction, ARecordThatCannotFitGoesAlone) {
  engine_.Configure({{Evicts::kAll, EvictionOrder::kLeastRecent}});
  engine_.set_max_bytes(100'000);
  for (int key = 0; key < 100; ++key) Put(key);
  engine_.set_time(1'000'000);
  Put(100, 0, 0, 200'000);
  EXPECT_EQ(engine_.NextVictim(), At(100));
}

}  // namespace
}  // namespace cartwheel
