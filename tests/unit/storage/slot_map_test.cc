#include "storage/slot_map.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "base/random.h"

namespace cartwheel {
namespace {

using OwningMap = SlotMap<std::unique_ptr<int>>;

// Slot 0 has even hashes. The others have those of hints, the largest and the smallest.
Position SkewedPosition(Random* random) {
  const uint64_t hash = Random(random->Below(3000)).Next();
  switch (random->Below(4)) {
    case 0: return {0, hash, 1};
    case 1: return {1, hash % 3, hash};
    case 2: return {3, UINT64_MAX - hash % 2, UINT64_MAX - hash % 1000};
    default: return {kEngineSlots - 1, hash % 1000, 0};
  }
}

void ExpectSameWalk(const OwningMap& map, const std::map<Position, int>& model,
                    const Position& from) {
  auto cursor = map.Seek(from, kEngineSlots - 1);
  for (auto at = model.lower_bound(from); at != model.end(); ++at, cursor.Next()) {
    ASSERT_TRUE(cursor.valid());
    ASSERT_EQ(cursor.position(), at->first);
    ASSERT_EQ(*cursor.value(), at->second);
  }
  EXPECT_FALSE(cursor.valid());
}

TEST(SlotMap, HoldsWhatAMapHoldsWhileItGrowsAndEmpties) {
  constexpr int kSteps = 60'000;
  Random random(1);
  OwningMap map;
  std::map<Position, int> model;
  for (int step = 0; step < 2 * kSteps; ++step) {
    const Position position = SkewedPosition(&random);
    map.PrefetchEntries(position);
    const auto place = map.LowerBound(position);
    ASSERT_EQ(map.At(place, position), map.Find(position));
    ASSERT_EQ(map.Find(position) != nullptr, model.contains(position));
    if (!random.Chance(step, kSteps)) {
      if (model.try_emplace(position, step).second) {
        const auto added = map.Insert(place, position, std::make_unique<int>(step));
        ASSERT_EQ(**map.At(added, position), step);
      }
    } else if (model.erase(position) == 1) {
      map.Erase(place, position);
    }
    ASSERT_EQ(map.size(), model.size());
    if (step % 2000 == 0) ExpectSameWalk(map, model, position);
  }
  ExpectSameWalk(map, model, {});
}

TEST(SlotMap, DrawsEachEntryAboutAsOften) {
  constexpr int kDraws = 200;
  for (const int entries : {3, 100, 1000}) {
    Random random(1);
    OwningMap map;
    for (int i = 0; i < entries; ++i) {
      const Position position{7, random.Next(), 0};
      map.Insert(map.LowerBound(position), position, std::make_unique<int>(i));
    }
    std::vector<int> draws(entries);
    for (int i = 0; i < entries * kDraws; ++i) ++draws[*map.Draw(7, random.Next()).value()];
    EXPECT_GT(std::ranges::min(draws), kDraws / 2);
    EXPECT_LT(std::ranges::max(draws), kDraws * 2);
  }
}

}  // namespace
}  // namespace cartwheel
