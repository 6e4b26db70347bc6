#include "server/hotkeys/top_keys.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/random.h"
#include "server/counters/load.h"

namespace cartwheel {
namespace {

class TopKeysTest : public testing::Test {
 protected:
  using Weights = std::map<std::pair<uint32_t, std::string>, uint64_t>;

  void Add(const std::string& key, uint64_t weight, uint32_t db = 0) {
    top_.Add(Hash64(key, db), db, key, weight);
    true_[{db, key}] += weight;
  }
  Weights Listed() const {
    Weights listed;
    for (const TopKeys::Entry& entry : top_.Entries())
      listed[{entry.db, std::string(entry.name)}] += entry.weight;
    return listed;
  }

  TopKeys top_;
  Weights true_;
};

TEST_F(TopKeysTest, FewKeysAreCountedExactly) {
  EXPECT_TRUE(top_.Entries().empty());
  for (uint32_t i = 0; i < 1000; ++i) Add("key" + std::to_string(i % 50), i + 1, i % 3);
  Add("", 7);
  EXPECT_EQ(Listed(), true_);
}

TEST_F(TopKeysTest, KeysThatGetHotLateAreFoundAmongManyOthers) {
  Random random(1);
  for (int i = 0; i < 200'000; ++i) {
    Add("cold" + std::to_string(random.Next()), 1 + random.Below(5));
    if (i >= 100'000 && i % 20 == 0) Add("hot" + std::to_string(random.Below(10)), 3);
  }
  Weights listed = Listed();
  EXPECT_EQ(listed.size(), TopKeys::kBuckets * TopKeys::kWays);
  for (const auto& [key, weight] : listed) EXPECT_LE(weight, true_[key]) << key.second;
  for (int i = 0; i < 10; ++i) {
    const std::pair<uint32_t, std::string> key(0, "hot" + std::to_string(i));
    EXPECT_GE(listed[key], true_[key] * 9 / 10) << key.second;
  }
}

TEST_F(TopKeysTest, ANewKeyReplacesTheLightestAndShowsOnlyItsOwnWeight) {
  for (uint64_t i = 1; i <= TopKeys::kWays; ++i)
    top_.Add(i * TopKeys::kBuckets, 0, "long name " + std::to_string(i), i == 2 ? 5 : 10);
  top_.Add(9 * TopKeys::kBuckets, 1, "new", 1);
  EXPECT_EQ(Listed(), (Weights{{{0, "long name 1"}, 10},
                               {{0, "long name 3"}, 10},
                               {{0, "long name 4"}, 10},
                               {{1, "new"}, 1}}));
}

TEST_F(TopKeysTest, ALongKeyIsCut) {
  Add(std::string(TopKeys::kMostNameBytes + 5, 'k'), 1);
  const auto entries = top_.Entries();
  ASSERT_EQ(entries.size(), 1U);
  EXPECT_EQ(entries[0].name, std::string(TopKeys::kMostNameBytes, 'k'));
  EXPECT_EQ(entries[0].cut_bytes, 5U);
}

TEST(LoadTest, ThePartsAddUpToTheWhole) {
  const Load whole{.us = 2, .in_bytes = 100, .out_bytes = 13};
  Load sum;
  for (size_t i = 0; i < 7; ++i) sum.Add(whole.Part(i, 7));
  EXPECT_EQ(sum.us, 2U);
  EXPECT_EQ(sum.in_bytes, 100U);
  EXPECT_EQ(sum.out_bytes, 13U);
}

}  // namespace
}  // namespace cartwheel
