#include "storage/collection/additions.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "storage/collection/element_table.h"
#include "tests/unit/storage/collection/stored_pages.h"

namespace cartwheel {
namespace {

struct Version {
  ElementTable table{{}, {.block_bytes = 200, .most_on_shelf = 6}};
  std::map<uint64_t, std::string> model;
};

void ExpectWhole(const Version& version) {
  const ElementTable& table = version.table;
  ASSERT_EQ(table.size(), version.model.size());
  uint64_t print = 0;
  size_t rank = 0;
  for (const auto& [order, data] : version.model) {
    const ElementTable::Place place = table.Find({order, "name"});
    ASSERT_TRUE(table.IsAt(place, {order, "name"})) << order;
    ASSERT_EQ(table.At(place).data, data);
    ASSERT_EQ(table.RankOf(place), rank++);
    print += SumsOf(table.At(place)).print;
  }
  EXPECT_EQ(table.PrintBefore(table.end()), print);
}

class AdditionsTest : public testing::Test {
 protected:
  AdditionsTest() {
    for (int i = 0; i < 600; ++i) Put(&newest_, nullptr);
    newest_.table.blocks().Succeed({}, file_.get());
    Checkpoint();
    DropBlocks();
  }
  ~AdditionsTest() override { cache_->Close(); }

  void Put(Version* version, PageFile* file) {
    const uint64_t order = 1 + random_.Below(1'000'000);
    const std::string data(1 + random_.Below(4), 'v');
    version->table.Put({order, "name"}, data, file);
    version->model[order] = data;
  }
  void Erase(Version* version, PageFile* file) {
    const auto found = version->model.lower_bound(random_.Below(1'000'000));
    if (found == version->model.end() || version->model.size() < 100) return;
    ASSERT_TRUE(version->table.Erase({found->first, "name"}, file));
    version->model.erase(found);
  }
  // As an engine does. The log's change must lead to the same elements.
  void Store(Version next, bool replays) {
    std::string changes;
    ASSERT_TRUE(next.table.EncodeChanges(newest_.table, SIZE_MAX, &changes));
    if (replays) {
      Reader in(changes);
      next.table = newest_.table;
      ASSERT_TRUE(next.table.ApplyChanges(&in));
    }
    next.table.blocks().Succeed(newest_.table.blocks(), file_.get());
    newest_ = std::move(next);
  }

  // A checkpoint freezes its pages, writes them, and lets the cache know.
  void AdvanceCheckpoint() {
    if (!frozen_) {
      std::string root;
      file_->BeginSave(next_page_);
      newest_.table.blocks().SaveRoot(file_.get(), &root);
      frozen_ = file_->EndSave();
      next_page_ = file_->end();
    } else if (!std::exchange(is_written_, !is_written_)) {
      disk_.Store(*frozen_);
    } else {
      cache_->Settle(*std::exchange(frozen_, std::nullopt));
    }
  }
  void Checkpoint() {
    do {
      AdvanceCheckpoint();
    } while (frozen_);
  }
  void DropBlocks() {
    const auto [all, none] = BlockList::Compare(newest_.table.blocks(), {});
    for (const Held* const held : all.blocks) cache_->Evict(held->node.get());
  }
  void ExpectNoSparePage() {
    Checkpoint();
    Checkpoint();
    const auto [all, none] = BlockList::Compare(newest_.table.blocks(), {});
    EXPECT_EQ(disk_.size(), all.blocks.size() + all.shelves.size() - 1);
  }

  Random random_{1};
  StoredPages disk_;
  const std::shared_ptr<PageCache> cache_ = std::make_shared<PageCache>(&disk_);
  const std::shared_ptr<PageFile> file_ = std::make_shared<PageFile>(cache_, Position());
  Version newest_;
  std::optional<PageChanges> frozen_;
  bool is_written_ = false;
  uint64_t next_page_ = 1;
};

TEST_F(AdditionsTest, ANewElementReadsItsPageOnlyToDivideIt) {
  const size_t blocks = newest_.table.blocks().CountBlocks();
  for (int i = 0; i < 20; ++i) Put(&newest_, file_.get());
  Version next = newest_;
  for (int i = 0; i < 20; ++i) Put(&next, nullptr);
  Store(std::move(next), false);
  Checkpoint();
  // Such a read may also visit the next block.
  EXPECT_LE(disk_.reads(), 3 * (newest_.table.blocks().CountBlocks() - blocks));
  EXPECT_LT(disk_.reads(), 20U);
  ExpectWhole(newest_);
  ExpectNoSparePage();
}

TEST_F(AdditionsTest, AnAddedElementIsFoundInItsAbsentBlock) {
  for (int i = 0; i < 40; ++i) Put(&newest_, file_.get());
  const ElementTable& table = newest_.table;
  for (const auto& [order, data] : newest_.model) {
    DropBlocks();
    ASSERT_TRUE(table.IsAt(table.Find({order, "name"}), {order, "name"})) << order;
  }
}

TEST_F(AdditionsTest, ATightDiskTakesNone) {
  cache_->set_takes_additions(false);
  for (int i = 0; i < 40; ++i) Put(&newest_, file_.get());
  AdvanceCheckpoint();
  for (const PageChanges::Page& page : frozen_->pages) EXPECT_EQ(page.additions, nullptr);
  ExpectWhole(newest_);
}

TEST_F(AdditionsTest, EveryVersionStaysReadableInEveryPhaseOfACheckpoint) {
  std::deque<Version> old;
  for (int step = 0; step < 6000 && !HasFailure(); ++step) {
    const auto change = [this](Version* version, PageFile* file) {
      for (uint64_t left = random_.Below(6); left > 0; --left) {
        random_.Chance(2, 5) ? Erase(version, file) : Put(version, file);
      }
    };
    if (random_.Chance(1, 2)) {
      change(&newest_, file_.get());
    } else {
      // A merge may store a version that grew from an older one.
      Version next = !old.empty() && random_.Chance(1, 10) ? old.back() : newest_;
      change(&next, nullptr);
      Store(std::move(next), random_.Chance(1, 2));
    }
    if (random_.Chance(1, 6)) AdvanceCheckpoint();
    if (random_.Chance(1, 3)) DropBlocks();
    if (random_.Chance(1, 30)) cache_->Trim(0);
    cache_->set_tight(random_.Chance(1, 2));
    if (random_.Chance(1, 25)) old.push_back(newest_);
    if (old.size() < 3) continue;
    ExpectWhole(old.front());
    old.pop_front();
  }
  ExpectWhole(newest_);
  EXPECT_FALSE(cache_->has_lost());
  EXPECT_GT(disk_.made(), 1000U);
  ExpectNoSparePage();
}

}  // namespace
}  // namespace cartwheel
