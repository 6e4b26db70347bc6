#include "cluster/quorum/ranges/local_keys.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/storage/records.h"

namespace cartwheel {
namespace {

class LocalKeys : public testing::Test {
 protected:
  void Store(const std::string& key, Kind kind, uint32_t db = 0) {
    engine_.Put(TestPosition(key, db), TestRecord(key, 1, "", db, kind));
  }
  // All keys that the pages list, dead ones too.
  std::set<std::string> Listed(bool lean) {
    std::set<std::string> keys;
    ScanRequest request{.last_slot = kSlotCount - 1, .count = 10, .lean = lean};
    for (pages_ = 0; request.cursor != kCursorEnd; ++pages_) {
      const LocalPage page = ScanLocally(lone_.replica, request, {});
      for (const LocalPage::Entry& entry : page.entries) keys.insert(entry.key);
      request.cursor = page.next;
    }
    return keys;
  }

  FragileEngine engine_;
  LoneReplica lone_{&engine_};
  int pages_ = 0;
};

TEST_F(LocalKeys, ALeanScanPassesOverSlotsWithoutAValue) {
  for (int i = 0; i < 20'000; ++i) Store("dead" + std::to_string(i), Kind::kTombstone);
  Store("other database", Kind::kValue, 1);
  Store("lives", Kind::kValue);
  EXPECT_EQ(Listed(false).size(), 20'001U);
  engine_.reads = 0;
  EXPECT_EQ(Listed(true), std::set<std::string>{"lives"});
  EXPECT_EQ(pages_, 1);
  EXPECT_EQ(engine_.reads, 1U);
}

TEST_F(LocalKeys, ALeanScanListsEveryValueAmongTombstonesOfItsSlot) {
  std::set<std::string> values;
  for (int i = 0; i < 50'000; ++i) {
    const std::string key = "{slot}" + std::to_string(i);
    Store(key, i % 5000 == 0 ? Kind::kValue : Kind::kTombstone);
    if (i % 5000 == 0) values.insert(key);
  }
  EXPECT_EQ(Listed(true), values);
  EXPECT_LE(pages_, 5);
}

}  // namespace
}  // namespace cartwheel
