#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/collection/block_remains.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/tree_reader.h"
#include "tests/unit/storage/collection/open_hash.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class PagedCollectionsTest : public LmdbEngineTest {
 protected:
  // Each turn with a write begins a checkpoint.
  std::unique_ptr<LmdbEngine> OpenPaging(LmdbOptions options) {
    options.pages_from_bytes = options.opens_from_bytes = 500;
    options.checkpoint_interval = {};
    auto engine = Open(std::move(options));
    cache_ = engine->page_cache();
    return engine;
  }
  void Settle(LmdbEngine* engine) {
    for (int i = 0; i < 2; ++i) {
      ASSERT_TRUE(waker_.FlushUntil(engine, [engine] { return !engine->checkpoints_now(); }));
    }
  }

  static Position PlaceOf(const std::string& key) {
    return key.starts_with("hint") ? HintPosition(7, TestPosition(key)) : TestPosition(key);
  }
  static OpenRecord Load(LmdbEngine* engine, const std::string& key) {
    const Position position = PlaceOf(key);
    const auto found = engine->Peek(position).value();
    if (const OpenRecord* const open = engine->FindOpen(position)) return *open;
    if (!found) return {.key = key, .object = {}};
    engine->KeepOpen(position, DecodeOpenRecord(engine->Get(position).value()->image).value());
    return *engine->FindOpen(position);
  }
  // As a replica does.
  static void Store(LmdbEngine* engine, OpenRecord record) {
    const Position position = PlaceOf(record.key);
    record.version_hash = VersionHash(position, record.object);
    if (engine->PutOpen(position, OpenRecord(record))) return;
    record.object.elements->Unpage();
    record.sequence = engine->Put(position, record.Encode());
    engine->KeepOpen(position, std::move(record));
  }
  void Change(LmdbEngine* engine, const std::string& key, int count, uint64_t members) {
    OpenRecord record = Load(engine, key);
    ChangeScores(1, count, members, &random_, &record.object, &models_[key]);
    Store(engine, std::move(record));
  }
  void ExpectModels(LmdbEngine* engine) {
    for (const auto& [key, model] : models_) ExpectScores(Load(engine, key).object, model);
    CheckSums(*engine, AllRecords(*engine));
  }

  // The pages that the records name.
  size_t CountUsedPages(LmdbEngine* engine) {
    size_t pages = 0;
    for (const auto& [key, model] : models_) {
      const OpenRecord record = Load(engine, key);
      if (!record.object.elements || FileOf(record) == nullptr) continue;
      const Elements& elements = *record.object.elements;
      for (const auto* table : {elements.Find(ElementKind::kSortedSet), elements.FindScores()}) {
        const auto [all, none] = BlockList::Compare(table->blocks(), {});
        pages += all.blocks.size() + all.shelves.size() - 1;
      }
    }
    return pages;
  }
  static size_t CountRows(const std::string& directory, const char* table) {
    return TreeReader::Open(directory + "/" + kTreeName).value()->Count(table).value();
  }
  // Waits for the sweep, with the engine's thread at rest for each look.
  void ExpectNoSparePage(std::unique_ptr<LmdbEngine>* engine, const LmdbOptions& options) {
    Settle(engine->get());
    const size_t used = CountUsedPages(engine->get());
    for (int tries = 0; tries < 1000; ++tries) {
      engine->reset();
      const bool is_swept = CountRows(options.dir, "loose") == 0;
      const size_t stored = CountRows(options.dir, "pages");
      *engine = OpenPaging(options);
      if (is_swept) return [&] { EXPECT_EQ(stored, used); }();
      Settle(engine->get());
    }
    FAIL() << "the sweep does not end";
  }

  // Changes the first byte of the text, wherever the tree has it.
  void Damage(const std::string& text) {
    std::fstream tree(directory_.path() + "/" + kTreeName,
                      std::ios::binary | std::ios::in | std::ios::out);
    const std::string bytes{std::istreambuf_iterator<char>(tree), {}};
    for (size_t at = 0; (at = bytes.find(text, at)) != std::string::npos; ++at) {
      tree.seekp(static_cast<std::streamoff>(at)).put('!');
    }
  }

  Random random_{1};
  std::map<std::string, ScoreMap> models_;
  PageCache* cache_ = nullptr;
};

TEST_F(PagedCollectionsTest, AReadLoadsAFewPagesAndAWriteStoresAFew) {
  auto engine = OpenPaging(Options());
  for (int i = 0; i < 20; ++i) Change(engine.get(), "big", 1000, 1'000'000);
  engine.reset();
  engine = OpenPaging(Options());
  OpenRecord record = Load(engine.get(), "big");
  EXPECT_EQ(cache_->bytes(), 0U);
  const auto& [name, score] = *models_["big"].begin();
  EXPECT_EQ(Collection(ElementKind::kSortedSet, {}, &record.object).GetScore(name), score);
  EXPECT_LT(cache_->bytes(), 16'000U);

  const uint64_t end = FileOf(record)->end();
  Change(engine.get(), "big", 1, 1'000'000);
  Settle(engine.get());
  EXPECT_GT(FileOf(record)->end(), end);
  EXPECT_LE(FileOf(record)->end() - end, 8U);
  ExpectModels(engine.get());
}

TEST_F(PagedCollectionsTest, CollectionsThatAreStoredWholeChangeTheirForm) {
  LmdbOptions without_pages = Options();
  without_pages.pages_from_bytes = SIZE_MAX;
  Change(Open(without_pages).get(), "big", 5000, 1'000'000);
  EXPECT_EQ(CountRows(directory_.path(), "pages"), 0U);
  ExpectModels(OpenPaging(Options()).get());
  EXPECT_GT(CountRows(directory_.path(), "pages"), 100U);
  ExpectModels(Open(Options()).get());
}

// Programs and offers keep such copies while the key changes, is deleted, and begins anew.
TEST_F(PagedCollectionsTest, OldVersionsStayReadableAndNoPageIsLeftOver) {
  LmdbOptions options = Options();
  options.open_bytes = 20'000;
  options.block_shape = kTinyBlocks;
  auto engine = OpenPaging(options);
  std::deque<std::pair<Object, ScoreMap>> copies;
  for (int step = 0; step < 1500; ++step) {
    const std::string key = random_.Chance(1, 5) ? "hint" : std::to_string(random_.Below(4));
    // Some shrink to one block, and grow again.
    Change(engine.get(), key, 1 + step % 9, key == "0" ? 6 : 200);
    if (step % 20 == 0) copies.emplace_back(Load(engine.get(), key).object, models_[key]);
    if (random_.Chance(1, 100)) {
      engine->Drop(PlaceOf(key));
      models_.erase(key);
    }
    step % 5 == 0 ? Settle(engine.get()) : void(engine->Flush());
    if (copies.size() < 4) continue;
    ExpectScores(copies.front().first, copies.front().second);
    copies.pop_front();
  }
  copies.clear();
  EXPECT_FALSE(cache_->has_lost());
  ExpectModels(engine.get());
  Settle(engine.get());
  EXPECT_LT(cache_->bytes(), options.open_bytes * 10);
  ExpectNoSparePage(&engine, options);
  ExpectModels(engine.get());
}

// The log is synced before a checkpoint begins, so each copy is what a power loss could leave.
TEST_F(PagedCollectionsTest, ACrashBeforeAnyTransactionLosesNothing) {
  std::deque<ScratchDirectory> crashes;
  std::atomic<bool> crashes_now = false;
  LmdbOptions options = Options();
  options.checkpoint_records = 16;
  options.block_shape = kTinyBlocks;
  options.before_commit = [&] {
    if (crashes_now) std::filesystem::copy(directory_.path(), crashes.emplace_back().path());
  };
  {
    const auto engine = OpenPaging(options);
    for (const char* key : {"changed", "hint", "replaced", "deleted"}) {
      Change(engine.get(), key, 60, 100);
    }
    Settle(engine.get());
    for (const char* key : {"replaced", "deleted"}) {
      engine->Drop(TestPosition(key));
      models_.erase(key);
    }
    for (const char* key : {"changed", "changed", "hint", "hint", "replaced", "new"}) {
      Change(engine.get(), key, 30, 100);
    }
    crashes_now = true;
    Settle(engine.get());
  }
  EXPECT_GT(crashes.size(), 4U);
  for (const ScratchDirectory& crash : crashes) {
    LmdbOptions after = Options();
    after.dir = crash.path();
    auto engine = OpenPaging(after);
    EXPECT_FALSE(engine->may_have_lost().starts_with("the log has changes"));
    EXPECT_FALSE(engine->Get(TestPosition("deleted")).value());
    ExpectModels(engine.get());
    ExpectNoSparePage(&engine, after);
  }
}

TEST_F(PagedCollectionsTest, ADamagedPageInterruptsItsReadersAndSparesTheOtherElements) {
  Change(OpenPaging(Options()).get(), "big", 5000, 1'000'000);
  const std::string name = models_["big"].rbegin()->first;
  Damage(name);
  const auto engine = OpenPaging(Options());
  OpenRecord record = Load(engine.get(), "big");
  for (uint64_t page = FileOf(record)->CheckSome(0); page != 0;)
    page = FileOf(record)->CheckSome(page);
  EXPECT_EQ(cache_->TakeLost().size(), 1U);
  Collection set(ElementKind::kSortedSet, {}, &record.object);
  EXPECT_FALSE(RunInterruptible([&] { set.Has(name); }));
  EXPECT_FALSE(engine->Get(TestPosition("big")));

  record.object.elements = record.object.elements->Salvaged();
  ScoreMap rest = models_["big"];
  std::erase_if(rest, [&set](const auto& member) { return !set.Has(member.first); });
  EXPECT_FALSE(rest.contains(name));
  EXPECT_LT(models_["big"].size() - rest.size(), 200U);
  ExpectScores(record.object, rest);
}

TEST_F(PagedCollectionsTest, ACheckpointPassesTheDamageOfAPageToTheOneWithItsAdditions) {
  LmdbOptions options = Options();
  options.open_bytes = 20'000;
  const auto engine = OpenPaging(options);
  uint64_t version = 0;
  const auto add = [&](int count, std::string_view value) {
    OpenHash hash(engine.get(), "big");
    for (; count > 0; --count) {
      ++version;
      hash.Change(version, std::to_string(version), value);
    }
    Store(engine.get(), hash.record());
    Settle(engine.get());
  };
  add(1000, "an old value");
  const OpenRecord record = Load(engine.get(), "big");
  const auto [all, none] =
      BlockList::Compare(record.object.elements->Find(ElementKind::kHash)->blocks(), {});
  for (const Held* const held : all.blocks) {
    PageReader::Open(*held);
    ASSERT_TRUE(cache_->Evict(held->node.get()));
  }
  Damage("an old value");
  add(1, "new");

  PageFile* const file = FileOf(record);
  EXPECT_FALSE(file->has_lost_page());
  file->CheckSome(file->end() - 1);
  EXPECT_TRUE(file->has_lost_page());
}

TEST(BlockRemains, ALargeListGoesInSteps) {
  const std::string data(4000, 'd');
  auto elements = std::make_unique<Elements>();
  Element element;
  element.entries.push_back({.dot = {{1, 1}, 1}, .value = data});
  for (uint64_t order = 0; order < 20'000; ++order)
    elements->Set(ElementKind::kList, {order, {}}, element);
  BlockRemains remains;
  remains.Add(*elements);
  remains.FreeSome();
  EXPECT_EQ(elements->size(), 20'000U);
  elements.reset();
  int steps = 0;
  for (; !remains.empty(); ++steps) remains.FreeSome();
  EXPECT_GE(steps, 4);
}

}  // namespace
}  // namespace cartwheel
