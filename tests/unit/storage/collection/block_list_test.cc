#include "storage/collection/block_list.h"

#include <gtest/gtest.h>

#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/heap_bytes.h"

namespace cartwheel {
namespace {

// Neighbours have the same order, so a search must also compare their rests.
class NumberedBlock {
 public:
  explicit NumberedBlock(uint64_t number) : order_(number / 5000), rest_(std::to_string(number)) {
    rest_.insert(0, 10 - rest_.size(), '0');
  }
  ElementKey key() const { return {order_, rest_}; }
  std::string bytes() const {
    const PackedElement element{key(), "data"};
    return BlockOf({&element, 1});
  }

 private:
  uint64_t order_;
  std::string rest_;
};

// Each block has one element.
struct NumberedList {
  explicit NumberedList(uint64_t blocks) {
    for (uint64_t number = 0; number < blocks * 100; number += 100) {
      list.Append(NumberedBlock(number).bytes());
      model.insert(number);
    }
  }
  // Adds a block behind the first one, or removes it if it is there.
  void Toggle(uint64_t number) {
    const NumberedBlock block(number);
    const BlockList::Spot spot = list.Search(block.key()).value();
    if (model.erase(number) == 1) return list.Replace(spot, {});
    model.insert(number);
    std::string both[] = {std::string(list[spot].bytes()), block.bytes()};
    list.Replace(spot, both);
  }
  void ExpectModel() const {
    ASSERT_EQ(list.CountBlocks(), model.size());
    ASSERT_EQ(list.elements(), model.size());
    ASSERT_EQ(list.bytes(), model.size() * NumberedBlock(0).bytes().size());
    BlockList::Spot spot;
    for (size_t rank = 0; const uint64_t number : model) {
      ASSERT_EQ(list[spot].bytes(), NumberedBlock(number).bytes());
      ASSERT_EQ(list.Search(NumberedBlock(number).key()), spot);
      size_t count = rank;
      ASSERT_EQ(list.Skip({}, &count), spot);
      ASSERT_EQ(list.ElementsBefore(spot), rank++);
      ASSERT_EQ(list.Before(list.After(spot)), spot);
      spot = list.After(spot);
    }
    ASSERT_EQ(spot, list.end());
  }

  BlockList list;
  std::set<uint64_t> model;
};

TEST(BlockList, GrowsAndShrinksOverSeveralLevelsWhileItsCopiesStay) {
  Random random(1);
  NumberedList now(1100);
  std::vector<NumberedList> copies;
  for (int step = 0; step < 6000; ++step) {
    if (step % 1000 == 0) copies.push_back(now);
    now.Toggle(1 + random.Below(120'000));
  }
  while (now.model.size() > 1) {
    if (now.model.size() % 1000 == 0 || now.model.size() < 5) copies.push_back(now);
    const auto next = now.model.upper_bound(random.Below(120'000));
    now.Toggle(next == now.model.end() ? *now.model.rbegin() : *next);
  }
  now.Toggle(0);
  EXPECT_TRUE(now.list.empty());
  EXPECT_EQ(now.list.allocated(), 0U);
  for (const NumberedList& copy : copies) copy.ExpectModel();
}

TEST(BlockList, ComparesWithoutTheSharedNodes) {
  // The new block makes the first list higher than its copy.
  for (const uint64_t blocks : {1024, 3000}) {
    const NumberedList old(blocks);
    NumberedList now = old;
    now.Toggle(70'001);
    const auto [gone, added] = BlockList::Compare(old.list, now.list);
    ASSERT_EQ(gone.blocks.size(), 1U);
    ASSERT_EQ(added.blocks.size(), 2U);
    EXPECT_EQ(gone.blocks[0]->node->block, NumberedBlock(70'000).bytes());
    EXPECT_EQ(added.blocks[1]->node->block, NumberedBlock(70'001).bytes());
    EXPECT_LE(gone.shelves.size(), 3U);
    EXPECT_LE(added.shelves.size(), 5U);
  }
}

TEST(BlockList, ACopyAndItsChangeTakeLittleMemoryAtAnySize) {
  if (!kKnowsHeapBytes) GTEST_SKIP();
  const NumberedList large(100'000);
  const int64_t before = HeapBytes();
  BlockList copy = large.list;
  copy.EditInPlace({}, 100, {}, [](std::string* block) { ReplaceIn(block, 0, "other"); });
  EXPECT_LT(HeapBytes() - before, 8000);
  EXPECT_EQ(copy[{}].At(0).data, "other");
  EXPECT_EQ(large.list[{}].At(0).data, "data");
}

}  // namespace
}  // namespace cartwheel
