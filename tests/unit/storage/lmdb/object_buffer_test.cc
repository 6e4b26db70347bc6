#include "storage/lmdb/object_buffer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random.h"

namespace cartwheel {
namespace {

using Contents = std::map<Position, std::pair<std::string, uint64_t>>;

// Positions that collide in all but a few bits.
Position CrowdedPosition(Random* random, uint16_t slots) {
  return {static_cast<uint16_t>(random->Below(slots) * (kSlotCount / slots)),
          random->Below(16) << 60 | random->Below(4) << 31 | random->Below(64), random->Below(2)};
}

void ExpectEqual(const ObjectBuffer& buffer, const Contents& model) {
  ASSERT_EQ(buffer.size(), model.size());
  const auto all = buffer.InOrder();
  auto cursor = buffer.Seek({}, kEngineSlots - 1);
  size_t i = 0;
  for (const auto& [position, value] : model) {
    const ObjectBuffer::Entry* found = buffer.Find(position);
    ASSERT_NE(found, nullptr);
    EXPECT_EQ(found->image.view(), value.first);
    EXPECT_EQ(found->sequence, value.second);
    EXPECT_EQ(all[i++], found);
    ASSERT_TRUE(cursor.valid());
    EXPECT_EQ(&cursor.entry(), found);
    cursor.Next();
  }
  EXPECT_FALSE(cursor.valid());
}

TEST(ObjectBuffer, IsEmptyAtFirst) {
  const ObjectBuffer buffer;
  EXPECT_TRUE(buffer.empty());
  EXPECT_EQ(buffer.Find({1, 2, 3}), nullptr);
  EXPECT_EQ(buffer.LikelyEntry({1, 2, 3}), nullptr);
  EXPECT_FALSE(buffer.Seek({}, kEngineSlots - 1).valid());
  EXPECT_TRUE(buffer.InOrder().empty());
  EXPECT_EQ(buffer.held(), 0u);
}

TEST(ObjectBuffer, KnowsWhichEntryAFindWillVisit) {
  Random random(1);
  ObjectBuffer buffer;
  for (uint64_t i = 0; i < 10000; ++i) {
    const Position position{static_cast<uint16_t>(i), random.Next(), random.Next()};
    EXPECT_EQ(buffer.LikelyEntry(position), nullptr);
    buffer.PrefetchPlace(position);
    buffer.Set(position, Image("image"), i);
    EXPECT_EQ(buffer.LikelyEntry(position), buffer.Find(position));
  }
}

TEST(ObjectBuffer, HoldsWhatAMapHolds) {
  for (const uint16_t slots : {uint16_t{1}, uint16_t{16}, uint16_t{4096}}) {
    Random random(slots);
    ObjectBuffer buffer;
    Contents model;
    for (uint64_t sequence = 1; sequence <= 20000; ++sequence) {
      const Position position = CrowdedPosition(&random, slots);
      const std::string image = random.Chance(1, 10) ? "" : std::to_string(sequence);
      buffer.Set(position, image.empty() ? Image() : Image(image), sequence);
      model[position] = {image, sequence};
      const Position other = CrowdedPosition(&random, slots);
      ASSERT_EQ(buffer.Find(other) != nullptr, model.contains(other));
      if (sequence % 5000 == 0 || sequence < 20) ExpectEqual(buffer, model);
    }
  }
}

TEST(ObjectBuffer, ErasesOnlyFirstEntriesAndUsesTheirRoomAgain) {
  for (const uint16_t slots : {uint16_t{1}, uint16_t{64}}) {
    Random random(slots);
    ObjectBuffer buffer;
    Contents model;
    for (uint64_t sequence = 1; sequence <= 60000; ++sequence) {
      const Position position = CrowdedPosition(&random, slots);
      const bool is_first = position.low == 0;
      if (random.Chance(sequence, 60000)) {
        ASSERT_EQ(buffer.EraseFirst(position), is_first && model.erase(position) == 1);
      } else {
        model[position] = {std::to_string(sequence), sequence};
        buffer.Copy(position, model[position].first, sequence, is_first);
      }
      const auto cursor = buffer.Seek(position, kEngineSlots - 1);
      const auto expected = model.lower_bound(position);
      ASSERT_EQ(cursor.valid(), expected != model.end());
      ASSERT_TRUE(!cursor.valid() || cursor.entry().position() == expected->first);
      if (sequence % 10000 == 0) ExpectEqual(buffer, model);
    }
  }
}

// They are ordered by the node that they are for, then by the key's hash.
TEST(ObjectBuffer, KeepsManyHintsOfASlotInOrder) {
  Random random(8);
  ObjectBuffer buffer;
  Contents model;
  for (uint64_t round = 1; round <= 2000; ++round) {
    const Position key{7, 0, random.Next()};
    const Position hint = HintPosition(1 + random.Below(2), key);
    buffer.Set(hint, Image("x"), round);
    model[hint] = {"x", round};
  }
  ExpectEqual(buffer, model);
}

TEST(ObjectBuffer, SeeksFromAnyPosition) {
  Random random(7);
  ObjectBuffer buffer;
  Contents model;
  for (uint64_t round = 0; round < 3000; ++round) {
    const Position position = CrowdedPosition(&random, 8);
    buffer.Set(position, Image("x"), round);
    model[position] = {"x", round};
    const Position from = CrowdedPosition(&random, 16);
    const auto last_slot = static_cast<uint16_t>(random.Below(16));
    auto cursor = buffer.Seek(from, last_slot);
    auto expected = model.lower_bound(from);
    const auto is_over = [&] {
      return expected == model.end() || expected->first.slot > last_slot;
    };
    for (int i = 0; i < 20 && !is_over(); ++i, ++expected) {
      ASSERT_TRUE(cursor.valid());
      ASSERT_EQ(cursor.entry().position(), expected->first);
      cursor.Next();
    }
    if (is_over()) {
      ASSERT_FALSE(cursor.valid());
    }
  }
  EXPECT_FALSE(buffer.Seek(kLastPosition, kLastPosition.slot).valid());
}

}  // namespace
}  // namespace cartwheel
