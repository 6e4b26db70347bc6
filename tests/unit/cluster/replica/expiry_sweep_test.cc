#include "cluster/replica/expiry_sweep.h"

#include <gtest/gtest.h>

#include <string>

#include "cluster/replica/flush_sweep.h"
#include "storage/collection/collection.h"
#include "tests/times.h"
#include "tests/unit/cluster/replica/fragile_engine.h"

namespace cartwheel {
namespace {

constexpr int64_t kNever = INT64_MAX;

class ExpirySweepTest : public testing::Test {
 protected:
  void Set(const std::string& key, int64_t expires_at_ms) {
    const KeyRef ref{PositionOf(0, key, Partitioner::kSlot), 0, key};
    NewVersion version{.operation = ++operation_,
                       .context = {},
                       .plain = true,
                       .kind = Kind::kValue,
                       .expires_at_ms = expires_at_ms,
                       .bytes = "bytes"};
    ASSERT_TRUE(replica_.Mint(ref, std::move(version), {kWall, 0}).has_value());
  }
  uint64_t Values() const {
    uint64_t values = 0;
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
      values += engine_.ValueCount(0, static_cast<uint16_t>(slot));
    }
    return values;
  }
  // Runs each tick when it is due, until none is left or the time is over.
  void RunUntil(int64_t ms) {
    while (sweep_.NextDeadline() <= ms * 1000) {
      now_us_ = std::max(now_us_, sweep_.NextDeadline());
      std::vector<EndedKey> gone;
      sweep_.Tick({now_us_, kWall + now_us_ / 1000}, &gone, &ended_);
      for (const EndedKey& one : gone) gone_.push_back(one.key);
    }
    now_us_ = ms * 1000;
  }

  FragileEngine engine_;
  HybridClock clock_;
  StatusCounters counters_;
  Replica replica_{7, &engine_, &clock_, Births(0, kWall), {}, &counters_};
  ExpirySweep sweep_{&replica_};
  uint64_t operation_ = 0;
  std::vector<Key> gone_;
  std::vector<EndedKey> ended_;
  int64_t now_us_ = 0;
};

TEST_F(ExpirySweepTest, IsIdleWhenNothingExpires) {
  Set("a", 0);
  RunUntil(10'000);
  EXPECT_EQ(sweep_.NextDeadline(), kNever);
  EXPECT_EQ(Values(), 1U);
}

TEST_F(ExpirySweepTest, ReadsOnlyOnceSomethingIsDue) {
  RunUntil(1000);
  Set("late", kWall + 60'000);
  engine_.reads = 0;
  RunUntil(30'000);
  EXPECT_EQ(engine_.reads, 0U);
  Set("early", kWall + 31'000);
  RunUntil(33'000);
  EXPECT_EQ(Values(), 1U);
  RunUntil(62'000);
  EXPECT_EQ(Values(), 0U);
}

TEST_F(ExpirySweepTest, EmptiesWhatIsOverWithinSecondsAndRestsThen) {
  for (int i = 0; i < 5000; ++i) Set("k" + std::to_string(i), i % 2 == 0 ? kWall + 3000 : 0);
  RunUntil(3'900);
  EXPECT_EQ(Values(), 5000U);
  EXPECT_NE(sweep_.NextDeadline(), kNever);
  RunUntil(7'000);
  EXPECT_EQ(Values(), 2500U);
  EXPECT_EQ(sweep_.NextDeadline(), kNever);
  Set("late", kWall + 8'000);
  EXPECT_NE(sweep_.NextDeadline(), kNever);
  RunUntil(12'000);
  EXPECT_EQ(Values(), 2500U);
  EXPECT_EQ(sweep_.NextDeadline(), kNever);
}

TEST_F(ExpirySweepTest, ReportsAKeyAtItsExpiryAndReadsNoOther) {
  for (int i = 0; i < 20'000; ++i) Set("stays" + std::to_string(i), 0);
  Set("goes", kWall + 3000);
  engine_.reads = 0;
  RunUntil(2999);
  EXPECT_TRUE(gone_.empty());
  RunUntil(3200);
  EXPECT_EQ(gone_, (std::vector<Key>{{0, "goes"}}));
  RunUntil(10'000);
  EXPECT_EQ(gone_.size(), 1U);
  EXPECT_LT(engine_.reads, 10U);
}

TEST_F(ExpirySweepTest, KeepsUpWithManyKeys) {
  constexpr int kKeys = 50'000;
  for (int i = 0; i < kKeys; ++i) Set("k" + std::to_string(i), kWall + 1000 + i % 1000);
  RunUntil(2200);
  EXPECT_EQ(gone_.size(), size_t{kKeys});
  RunUntil(2200 + ExpirySweep::kGraceMs);
  EXPECT_EQ(Values(), 0U);
}

TEST_F(ExpirySweepTest, ReturnsForAKeyThatArrivesAfterItsExpiry) {
  Set("first", kWall + 5000);
  RunUntil(10'000);
  Set("late", kWall + 1000);
  RunUntil(11'000);
  EXPECT_EQ(Values(), 0U);
  EXPECT_EQ(gone_, (std::vector<Key>{{0, "first"}, {0, "late"}}));
}

TEST_F(ExpirySweepTest, ReportsAPeersWriteThatArrivesSoonAfterItsExpiry) {
  RunUntil(60'000);
  const View now{kWall + 60'000, 0};
  const auto merge = [&](const std::string& key, int64_t ago_ms) {
    Object object;
    object.siblings.push_back({.dot = {{1, 1}, 1},
                               .time = 1,
                               .operation = ++operation_,
                               .expires_at_ms = now.wall_ms - ago_ms,
                               .bytes = "bytes"});
    object.context.Add(object.siblings[0].dot);
    const KeyRef ref{PositionOf(0, key, Partitioner::kSlot), 0, key};
    ASSERT_TRUE(replica_.Merge(ref, std::move(object), now));
  };
  merge("just now", 1);
  merge("recently", kRecentExpiryMs);
  merge("long ago", kRecentExpiryMs + 1);
  EXPECT_EQ(Values(), 2U);
  RunUntil(62'000);
  EXPECT_EQ(Values(), 0U);
  EXPECT_EQ(gone_, (std::vector<Key>{{0, "recently"}, {0, "just now"}}));
}

TEST_F(ExpirySweepTest, WaitsInDoubtOnlyForSomeSecondsInWhichItRuns) {
  Set("k", kWall + 500);
  sweep_.set_doubts(true);
  RunUntil(1000);
  now_us_ = 61'000'000;  // it stands still
  RunUntil(64'500);
  EXPECT_TRUE(gone_.empty());
  RunUntil(65'500);
  EXPECT_EQ(gone_.size(), 1U);
}

TEST_F(ExpirySweepTest, FrequentDoubtsTakeAtMostHalfOfItsTime) {
  Set("later", kWall + 100'000);
  size_t prompt = 0;
  for (int64_t ms = 0; ms < 20'000; ms += 1000) {
    Set(std::to_string(ms), kWall + ms + 500);
    sweep_.set_doubts(true);
    const size_t before = gone_.size();
    RunUntil(ms + 800);
    prompt += gone_.size() - before;
    sweep_.set_doubts(false);
    RunUntil(ms + 1000);
  }
  EXPECT_GE(prompt, 10U);
  EXPECT_LE(prompt, 15U);
}

TEST_F(ExpirySweepTest, ForgetsAnExpiryThatWasReplaced) {
  Set("k", kWall + 1000);
  Set("k", 0);
  engine_.reads = 0;
  RunUntil(5000);
  EXPECT_EQ(engine_.reads, 0U);
  EXPECT_EQ(Values(), 1U);
}

TEST_F(ExpirySweepTest, TouchesNoRecordBeforeAThreadHasReadIt) {
  Set("k", kWall + 100);
  engine_.is_cold = true;
  engine_.reads = 0;
  RunUntil(5000);
  EXPECT_EQ(engine_.reads, 0U);
  engine_.is_cold = false;
  RunUntil(5500);
  EXPECT_EQ(Values(), 0U);
}

TEST_F(ExpirySweepTest, GoesOnAfterTheIndexCouldNotBeRead) {
  Set("k", kWall + 100);
  engine_.fails = true;
  RunUntil(5000);
  EXPECT_EQ(Values(), 1U);
  engine_.fails = false;
  RunUntil(6000);
  EXPECT_EQ(Values(), 0U);
}

TEST_F(ExpirySweepTest, AStartSweepsNoFlushAgainThatTheEngineHasNoted) {
  Set("flushed", 0);
  const std::map<uint32_t, uint64_t> flushes = {{0, clock_.Tick(kWall)}};
  Set("stays", 0);
  FlushSweep(&replica_).SetFlushes(flushes, {});
  EXPECT_EQ(Values(), 1U);
  engine_.reads = 0;
  FlushSweep(&replica_).SetFlushes(flushes, {});
  EXPECT_EQ(engine_.reads, 0U);
  FlushSweep(&replica_).SetFlushes({{0, clock_.Tick(kWall)}}, {});
  EXPECT_EQ(Values(), 0U);
}

// A node whose clock is ahead has emptied the sibling that has the expiry.
TEST_F(ExpirySweepTest, EmptiesAllSiblingsOfANumber) {
  Object number;
  for (const uint64_t node : {1, 2}) {
    Sibling sibling;
    sibling.dot = {{node, 1}, 1};
    sibling.time = 3 - node;
    sibling.operation = node;
    sibling.counter = Counter{.base = 5};
    sibling.bytes = node == 1 ? "" : "7";
    sibling.kind = node == 1 ? Kind::kTombstone : Kind::kValue;
    sibling.expires_at_ms = node == 1 ? kWall + 500 : 0;
    number.context.Add(sibling.dot);
    number.siblings.push_back(std::move(sibling));
  }
  RunUntil(10);
  ASSERT_EQ(sweep_.NextDeadline(), kNever);
  const KeyRef ref{PositionOf(0, "k", Partitioner::kSlot), 0, "k"};
  ASSERT_TRUE(replica_.Merge(ref, std::move(number), {kWall, 0}));
  EXPECT_EQ(Values(), 1U);
  RunUntil(5000);
  EXPECT_EQ(Values(), 0U);
}

// Redis's users expect DBSIZE to fall within two seconds.
TEST_F(ExpirySweepTest, AFewAreEmptiedSoonAfterTheirGrace) {
  for (int i = 0; i < 3; ++i) Set("k" + std::to_string(i), kWall + 500);
  RunUntil(500 + ExpirySweep::kGraceMs - 1);
  EXPECT_EQ(Values(), 3U);
  RunUntil(500 + ExpirySweep::kGraceMs + 200);
  EXPECT_EQ(Values(), 0U);
}

TEST_F(ExpirySweepTest, NamesACollectionThatIsOverUntilItsHomeDeletesIt) {
  const KeyRef ref{PositionOf(0, "hash", Partitioner::kSlot), 0, "hash"};
  Object object;
  Events events{.next = {{8, 1}, 1}, .time = HybridClock::FromWall(kWall), .operation = 1};
  Collection hash(ElementKind::kHash, {kWall, 0}, &object, &events);
  hash.Put("field", "value");
  hash.SetExpiry(kWall + 500);
  ASSERT_TRUE(replica_.Merge(ref, Object(events.delta), {kWall, 0}).has_value());
  RunUntil(1400);
  EXPECT_TRUE(ended_.empty());
  RunUntil(3000);
  EXPECT_GT(ended_.size(), 1U);
  EXPECT_EQ(gone_, (std::vector<Key>{{0, "hash"}}));
  EXPECT_EQ(Values(), 1U);

  Collection over(ElementKind::kHash, {kWall + 3000, 0}, &object, &events);
  over.DeleteIfOver();
  ASSERT_TRUE(replica_.Merge(ref, Object(events.delta), {kWall + 3000, 0}).has_value());
  ended_.clear();
  RunUntil(6000);
  EXPECT_TRUE(ended_.empty());
  EXPECT_EQ(Values(), 0U);
  EXPECT_EQ(sweep_.NextDeadline(), kNever);
}

// Each side of a network partition has removed the elements that the other side kept.
TEST_F(ExpirySweepTest, NamesAKeyThatLacksATombstone) {
  const KeyRef ref{PositionOf(0, "hash", Partitioner::kSlot), 0, "hash"};
  Object object;
  Events events{.next = {{8, 1}, 1}, .time = HybridClock::FromWall(kWall), .operation = 1};
  ChangeElement(ElementKind::kHash, {7, "field"}, std::nullopt, &object, &events);
  RunUntil(10);
  ASSERT_EQ(sweep_.NextDeadline(), kNever);
  ASSERT_TRUE(replica_.Merge(ref, Object(events.delta), {kWall, 0}).has_value());
  RunUntil(1000);
  EXPECT_FALSE(ended_.empty());
  EXPECT_TRUE(gone_.empty()) << "nothing has expired";
}

}  // namespace
}  // namespace cartwheel
