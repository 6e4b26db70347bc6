#include "storage/collection/page_reader.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "base/coding.h"
#include "base/fiber.h"
#include "storage/collection/block_list.h"
#include "tests/unit/storage/collection/stored_pages.h"

namespace cartwheel {
namespace {

// A command reads a chunked string in this way.
TEST(PageReaderTest, ARunOfLookUpsWaitsForShelvesAndNotForEachBlock) {
  constexpr uint64_t kBlocks = 2000;
  StoredPages disk;
  const auto cache = std::make_shared<PageCache>(&disk);
  const auto file = std::make_shared<PageFile>(cache, Position());
  std::string root;
  {
    BlockList written;
    for (uint64_t order = 0; order < kBlocks; ++order) {
      const PackedElement element{{order, {}}, "data"};
      written.Append(BlockOf({&element, 1}));
    }
    file->BeginSave(1);
    written.SaveRoot(file.get(), &root);
    disk.Store(file->EndSave());
  }
  BlockList list;
  Reader in(root);
  ASSERT_TRUE(list.LoadRoot(file.get(), &in));

  uint64_t found = 0;
  Fiber fiber([&] {
    for (uint64_t order = 0; order < kBlocks; ++order) {
      const std::optional<BlockList::Spot> spot = list.Search({order, {}});
      if (spot && list[*spot].OrderAt(0) == order) ++found;
    }
  });
  PageReader reader(cache.get(), &fiber);
  const PageReader::Scope scope(&reader);
  while (!fiber.done()) fiber.Resume();
  EXPECT_EQ(found, kBlocks);
  EXPECT_GT(disk.waits(), 0U);
  EXPECT_LT(disk.waits(), kBlocks / 8);
}

TEST(PageReaderTest, UnpinsOnlyWhatItHasFirstSeenAfterTheCount) {
  StoredPages disk;
  const auto cache = std::make_shared<PageCache>(&disk);
  const auto make = [&cache] {
    Held held{std::make_shared<BlockNode>(std::string())};
    held.node->cache = cache;
    return held;
  };
  const Held early = make();
  const Held late = make();
  Fiber fiber([] {});
  fiber.Resume();
  PageReader reader(cache.get(), &fiber);
  const PageReader::Scope scope(&reader);
  PageReader::Open(early);
  const size_t kept = reader.CountPins();
  PageReader::Open(late);
  PageReader::Open(make());
  PageReader::Open(early);
  reader.UnpinAfter(kept);
  EXPECT_EQ(early.node->pins, 1U);
  EXPECT_EQ(late.node->pins, 0U);
  PageReader::Open(late);
  EXPECT_EQ(late.node->pins, 1U);
  reader.End();
  EXPECT_EQ(early.node->pins + late.node->pins, 0U);
}

}  // namespace
}  // namespace cartwheel
