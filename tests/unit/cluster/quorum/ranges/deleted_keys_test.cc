// Listings of a large slot, with the ValueMap and the ValueCensus behind them.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "base/random.h"
#include "cluster/quorum/ranges/local_keys.h"
#include "cluster/replica/value_census.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/storage/records.h"

namespace cartwheel {
namespace {

// One slot with few keys among many deleted ones.
class SlotOfAQueue : public testing::Test {
 protected:
  static constexpr uint64_t kRecords = 50'000;
  static constexpr uint64_t kFewRecords = 200;

  SlotOfAQueue() {
    for (uint64_t i = 0; i < kRecords; ++i) Store(i, Kind::kValue);
    for (uint64_t i = 20; i < kRecords; ++i) Store(i, Kind::kTombstone);
  }
  static std::string NameOf(uint64_t number) { return "{slot}" + std::to_string(number); }
  void Store(uint64_t number, Kind kind) {
    const std::string key = NameOf(number);
    engine_.Put(TestPosition(key), TestRecord(key, 1, "", 0, kind));
    live_.erase(key);
    if (kind == Kind::kValue) live_.insert(key);
  }
  // As after a start.
  void ForgetCounts() { ASSERT_TRUE(engine_.Recount({TestPosition(NameOf(0)).slot, 0, 0})); }
  // Returns whether the census has more to do.
  bool Tick() {
    now_.mono_us += 1'000'000;
    census_.Tick(now_);
    return census_.NextDeadline() != INT64_MAX;
  }
  // Expects exactly the live keys, and returns how many records the listing has passed.
  uint64_t List() {
    std::set<std::string> keys;
    engine_.scanned = 0;
    ScanRequest request{.last_slot = kSlotCount - 1, .count = 7, .lean = true};
    while (request.cursor != kCursorEnd) {
      const LocalPage page = ScanLocally(lone_.replica, request, {});
      for (const LocalPage::Entry& entry : page.entries) keys.insert(entry.key);
      request.cursor = page.next;
    }
    EXPECT_EQ(keys, live_);
    return engine_.scanned;
  }

  FragileEngine engine_;
  LoneReplica lone_{&engine_};
  ValueCensus census_{&lone_.replica};
  Now now_;
  std::set<std::string> live_;
};

TEST_F(SlotOfAQueue, AListingLeapsOverDeletedKeys) {
  EXPECT_LT(List(), kFewRecords);
  engine_.cold.insert(Position{});
  EXPECT_LT(List(), kFewRecords);
}

TEST_F(SlotOfAQueue, AThreadReadsAheadOnlyNearLiveKeys) {
  const ScanRequest request{.last_slot = kSlotCount - 1, .count = 100, .lean = true};
  uint64_t values = 0;
  engine_.scanned = 0;
  for (const Stretch& stretch : StretchesOfPage(lone_.replica, request)) {
    ASSERT_TRUE(engine_.ScanShares(stretch.first, stretch.last, [&](auto&, const RecordHead& head) {
      values += head.has_value ? 1 : 0;
    }));
  }
  EXPECT_EQ(values, live_.size());
  EXPECT_LT(engine_.scanned, kFewRecords);
}

TEST_F(SlotOfAQueue, NoKeyIsMissedWhileWritesMeetTheCensus) {
  ForgetCounts();
  EXPECT_GE(List(), kRecords);
  Random random(1);
  int slices = 0;
  for (; Tick(); ++slices) {
    for (int i = 0; i < 40; ++i) {
      Store(random.Below(60), random.Below(3) == 0 ? Kind::kValue : Kind::kTombstone);
    }
    List();
  }
  EXPECT_GT(slices, 3);
  EXPECT_LT(List(), kFewRecords);
}

TEST_F(SlotOfAQueue, TheCensusWaitsForTheDiskAndOutlastsItsErrors) {
  ForgetCounts();
  engine_.is_cold = true;
  engine_.scanned = 0;
  EXPECT_TRUE(Tick());
  EXPECT_EQ(engine_.scanned, 0U);
  engine_.is_cold = false;
  engine_.fails = true;
  EXPECT_FALSE(Tick());
  engine_.fails = false;
  while (Tick()) continue;
  EXPECT_LT(List(), kFewRecords);
}

TEST_F(SlotOfAQueue, TheCensusReadsNoSlotOfLiveKeys) {
  for (uint64_t i = 0; i < kRecords; ++i) Store(i, Kind::kValue);
  ForgetCounts();
  engine_.scanned = 0;
  EXPECT_FALSE(Tick());
  EXPECT_EQ(engine_.scanned, 0U);
}

}  // namespace
}  // namespace cartwheel
