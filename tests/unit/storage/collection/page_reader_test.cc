#include "storage/collection/page_reader.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/fiber.h"
#include "storage/collection/block_list.h"

namespace cartwheel {
namespace {

// A page stays cold until somebody reads it ahead.
class ColdPages final : public PageSource, public DiskReads {
 public:
  void Store(const PageChanges& changes) {
    for (const PageChanges::Page& page : changes.pages) pages_[page.number] = page.bytes();
  }
  uint64_t waits() const { return waits_; }

 private:
  std::optional<std::string_view> ReadPage(const Position& /*position*/, uint64_t page) override {
    return pages_.at(page);
  }
  bool IsPageCold(const Position& /*position*/, uint64_t page) override {
    return !warm_.contains(page);
  }
  uint64_t ReadAhead(std::vector<Stretch>&& stretches, ReadFor /*purpose*/) override {
    for (const Stretch& stretch : stretches) warm_.insert(stretch.page);
    return ++waits_;
  }
  bool HasRead(uint64_t /*ticket*/) override { return true; }
  DiskReads& disk() override { return *this; }

  bool CheckPages(const Position& /*position*/, uint64_t* /*page*/, uint64_t /*end*/) override {
    return false;
  }
  void NoteFile(const Position& /*position*/, uint64_t /*first*/, bool /*is_in_use*/) override {}
  bool MayBeCold() const override { return true; }
  bool IsCold(const Position& /*position*/, Reach /*reach*/) override { return true; }
  bool Fetch(std::string_view /*bytes*/) const override { return true; }
  bool Prepare(const Position& /*position*/) override { return true; }

  std::map<uint64_t, std::string> pages_;
  std::set<uint64_t> warm_;
  uint64_t waits_ = 0;
};

// A command reads a chunked string in this way.
TEST(PageReaderTest, ARunOfLookUpsWaitsForShelvesAndNotForEachBlock) {
  constexpr uint64_t kBlocks = 2000;
  ColdPages disk;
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

}  // namespace
}  // namespace cartwheel
