#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "storage/bucket.h"
#include "storage/collection/collection.h"
#include "storage/memory/memory_engine.h"
#include "tests/heap_bytes.h"
#include "tests/unit/storage/records.h"

namespace cartwheel {
namespace {

class OpenCollections : public testing::Test {
 protected:
  // Changes a sorted set, and stores it as a replica does.
  template <typename Edit>
  void Change(const std::string& key, const Edit& edit) {
    const Position position = TestPosition(key);
    OpenRecord record;
    record.key = key;
    if (const OpenRecord* const open = engine_.FindOpen(position)) record = *open;
    const Actor actor{1, 1};
    Events events{.next = {actor, record.object.context.HighestCounter(actor) + 1}, .time = 1};
    Collection members(ElementKind::kSortedSet, {}, &record.object, &events);
    edit(&members);
    record.version_hash = VersionHash(position, record.object);
    if (!engine_.PutOpen(position, OpenRecord(record))) engine_.Put(position, record.Encode());
    if (members.expires_at_ms() != 0) engine_.NoteExpiry(position);
  }
  void Add(const std::string& key, int first, int end) {
    Change(key, [&](Collection* members) {
      for (int i = first; i < end; ++i) members->PutScore(std::to_string(i), i * 7919 % 10007);
    });
  }
  void Remove(const std::string& key, int first, int end) {
    Change(key, [&](Collection* members) {
      for (int i = first; i < end; ++i) members->Remove(std::to_string(i));
    });
  }
  void Expire(const std::string& key, int64_t at_ms) {
    Change(key, [&](Collection* members) { members->SetExpiry(at_ms); });
  }
  const OpenRecord* Open(const std::string& key) { return engine_.FindOpen(TestPosition(key)); }
  int64_t Counted() const { return static_cast<int64_t>(engine_.stats().memory_bytes); }

  MemoryEngine engine_;
};

TEST_F(OpenCollections, ALargeOneIsOpenUntilItHasShrunkWell) {
  Add("small", 0, 10);
  EXPECT_EQ(Open("small"), nullptr);
  Add("k", 0, 200);
  Remove("k", 80, 200);
  ASSERT_NE(Open("k"), nullptr);
  EXPECT_FALSE(engine_.KeepsOpen(ByteSize(Open("k")->object)));
  Remove("k", 10, 80);
  EXPECT_EQ(Open("k"), nullptr);
  EXPECT_EQ(engine_.stats().records, 2U);
}

TEST_F(OpenCollections, GetAndScanShowTheLatestVersion) {
  const Position position = TestPosition("k");
  for (const int end : {500, 501}) {
    Add("k", 0, end);
    const std::string image = Open("k")->Encode();
    EXPECT_EQ((*engine_.Get(position))->image, image);
    EXPECT_EQ(engine_.Share(position), image);
    std::string scanned;
    ASSERT_TRUE(engine_.Scan(position, position, [&](const Position&, ScannedRecord& met) {
      scanned = met.Image().value();
      return true;
    }));
    EXPECT_EQ(scanned, image);
  }
}

TEST_F(OpenCollections, SumsCountsAndDueTimesFollowEachChange) {
  const Position position = TestPosition("k");
  const auto count_due = [&] {
    int due = 0;
    (void)engine_.ScanDue(DueKind::kExpiry, {}, [&](const Due&, bool) { return ++due > 0; });
    return due;
  };
  engine_.Put(position, TestRecord("k", 1, "a string"));
  Add("k", 0, 500);
  Expire("k", 5000);
  Expire("k", 9000);
  ASSERT_TRUE(engine_.Recount(position));
  EXPECT_EQ(engine_.LeafSum(position.leaf()), Open("k")->version_hash);
  EXPECT_EQ(SumOf(engine_, Bucket(position, 3)), Open("k")->version_hash);
  EXPECT_EQ(engine_.CountKeys(0, 0, kSlotCount - 1).keys, 1U);
  EXPECT_EQ(count_due(), 1);
  engine_.Drop(position);
  EXPECT_EQ(engine_.LeafSum(position.leaf()), 0U);
  EXPECT_EQ(engine_.CountKeys(0, 0, kSlotCount - 1).keys, 0U);
  EXPECT_EQ(count_due(), 0);
  EXPECT_EQ(Counted(), 0);
}

TEST_F(OpenCollections, TheCountIsWhatTheAllocatorHoldsAndNoReadChangesIt) {
  if (!kKnowsHeapBytes) GTEST_SKIP();
  const int64_t before = HeapBytes();
  const auto expect_exact = [&] {
    const auto held = static_cast<double>(HeapBytes() - before);
    // The allocator's own cache keeps some freed blocks.
    EXPECT_NEAR(static_cast<double>(Counted()), held, 0.02 * held + 100'000);
  };
  for (int first = 0; first < 60'000; first += 100) Add("large", first, first + 100);
  expect_exact();
  for (int key = 0; key < 500; ++key) Add(std::to_string(key), 0, 150);
  expect_exact();
  Remove("large", 0, 50'000);
  expect_exact();
  const int64_t counted = Counted();
  Object read = Open("large")->object;
  EXPECT_NE(read.elements->FindScores(), nullptr);
  Collection members(ElementKind::kSortedSet, {}, &read);
  EXPECT_LT(members.Find("55555", Collection::Order::kScore).rank(), members.Count());
  ASSERT_TRUE(engine_.Get(TestPosition("large")) && engine_.Flush());
  EXPECT_EQ(Counted(), counted);
  expect_exact();
}

TEST_F(OpenCollections, AChangeIsNoLazyFreeButADropIs) {
  engine_.set_lazy_free({true, true, true, true, true});
  Add("k", 0, 30'000);
  Add("k", 0, 1);
  EXPECT_EQ(engine_.TakeLazilyFreed(), 0U);
  engine_.Drop(TestPosition("k"));
  EXPECT_EQ(engine_.TakeLazilyFreed(), 1U);
}

TEST_F(OpenCollections, TheyKeepTheirUsesAndTheSoonestExpiryGoesFirst) {
  engine_.Configure({.policy = {Evicts::kExpiring, EvictionOrder::kSoonestExpiry}, .samples = 64});
  for (const char* key : {"stays", "soon"}) Add(key, 0, 500);
  engine_.set_time(3'000'000);
  Expire("soon", 1000);
  EXPECT_EQ(engine_.UseOf(TestPosition("soon")).idle_s, 3U);
  for (int key = 0; key < 3; ++key) {
    Add(std::to_string(key), 0, 500);
    Expire(std::to_string(key), 9000);
  }
  engine_.set_max_bytes(engine_.stats().memory_bytes);
  // One call draws only as many samples as there are keys. Later calls also use the pool.
  int soon = 0;
  for (int draw = 0; draw < 100; ++draw) soon += engine_.NextVictim() == TestPosition("soon");
  EXPECT_GT(soon, 80);
  engine_.set_max_bytes(1);
  while (const auto victim = engine_.NextVictim()) engine_.Drop(*victim);
  EXPECT_EQ(engine_.stats().records, 1U);
  EXPECT_NE(Open("stays"), nullptr);
}

}  // namespace
}  // namespace cartwheel
