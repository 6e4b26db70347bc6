#include "base/recycled.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace cartwheel {
namespace {

struct Reusable {
  void Reset() {
    value = 0;
    ++resets;
  }

  size_t value = 0;
  int resets = 0;
};

TEST(Recycled, ItemsKeepTheirOrderAndNeverMove) {
  Recycled<Reusable> items;
  std::vector<const Reusable*> places;
  places.reserve(100);
  for (size_t i = 0; i < 100; ++i) places.push_back(&items.Add());
  const Recycled<Reusable> moved = std::move(items);
  std::vector<const Reusable*> walked;
  for (const Reusable& item : moved) walked.push_back(&item);
  EXPECT_EQ(walked, places);
  EXPECT_EQ(&moved.front(), places.front());
  EXPECT_EQ(&moved[40], places[40]);
  EXPECT_EQ(&moved.back(), places.back());
}

TEST(Recycled, ARemovedItemReturnsLikeANewOne) {
  Recycled<Reusable> items;
  items.Add().value = 1;
  items.Add().value = 2;
  items.RemoveLast();
  EXPECT_EQ(items.size(), 1U);
  EXPECT_EQ(items.back().value, 1U);
  const Reusable& again = items.Add();
  EXPECT_EQ(again.value, 0U);
  EXPECT_EQ(again.resets, 1);
}

TEST(Recycled, ClearKeepsOnlyAFewItems) {
  Recycled<Reusable> items;
  for (size_t i = 0; i < 1000; ++i) items.Add().value = 1;
  items.Clear();
  EXPECT_TRUE(items.empty());
  EXPECT_TRUE(items.begin() == items.end());
  int kept = 0;
  for (size_t i = 0; i < 1000; ++i) {
    kept += items.Add().resets;
    EXPECT_EQ(items.back().value, 0U);
  }
  EXPECT_GT(kept, 0);
  EXPECT_LT(kept, 100);
}

}  // namespace
}  // namespace cartwheel
