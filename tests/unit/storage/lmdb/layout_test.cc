// The tree's layout follows the node's level, so that the release of level 0 refuses the store.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

#include "storage/lmdb/store_formats.h"
#include "tests/unit/storage/faulty_file_system.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class LayoutTest : public LmdbEngineTest {
 protected:
  // What another process would find if this one died now. No transaction may be under way.
  uint64_t StoredLayout() const {
    return LayoutOfFormat(ReadStoreFormats(directory_.path(), false).value().tree);
  }
  void AwaitCheckpoint(LmdbEngine* engine) {
    ASSERT_TRUE(waker_.FlushUntil(engine, [engine] { return !engine->checkpoints_now(); }));
  }
};

TEST_F(LayoutTest, APledgeStoresItAndAWithdrawnOneTakesItBack) {
  auto engine = Open(Options());
  AwaitCheckpoint(engine.get());
  EXPECT_EQ(StoredLayout(), 2U);
  ASSERT_TRUE(engine->SetLevel(1));
  EXPECT_EQ(StoredLayout(), 3U);
  Put(engine.get(), 1, 1);
  engine.reset();

  engine = Open(Options());
  AwaitCheckpoint(engine.get());
  EXPECT_EQ(StoredLayout(), 3U);
  ASSERT_TRUE(engine->SetLevel(2));
  EXPECT_EQ(StoredLayout(), 4U);
  ASSERT_TRUE(engine->SetLevel(0));
  EXPECT_EQ(StoredLayout(), 2U);
  EXPECT_EQ(AllRecords(*engine).size(), 1U);
  engine.reset();
  EXPECT_TRUE(Tree::Open(directory_.path() + "/" + kTreeName, 1 << 30).value()->IsIndexed());
}

TEST_F(LayoutTest, AnEmptyStoreTakesNoOldWritesToALowerLevel) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  auto engine = Open(options);
  ASSERT_TRUE(engine->SetLevel(1));
  Put(engine.get(), 1, 1);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  engine->Drop(TestPosition("key1"));
  ASSERT_TRUE(engine->SetLevel(0));
  files.DieAt(1, false);
  engine.reset();
  files.Revive();
  engine = Open(options);
  EXPECT_EQ(engine->replay().replayed, 0U);
  EXPECT_TRUE(AllRecords(*engine).empty());
}

// The checkpoint goes on only slowly until SetLevel has returned.
TEST_F(LayoutTest, ItDoesNotWaitForTheEndOfACheckpoint) {
  constexpr int kSlowRecords = 300;
  std::atomic<bool> is_slow = false;
  std::atomic<int> commits = 0;
  LmdbOptions options = Options();
  options.checkpoint_records = 1;
  options.checkpoint_interval = {};
  options.before_commit = [&] {
    if (!is_slow) return;
    ++commits;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  };
  auto engine = Open(options);
  AwaitCheckpoint(engine.get());
  is_slow = true;
  for (int i = 0; i < kSlowRecords; ++i) Put(engine.get(), i, 1);
  ASSERT_TRUE(engine->Flush());
  while (commits == 0) std::this_thread::yield();
  ASSERT_TRUE(engine->SetLevel(1));
  EXPECT_LT(commits, kSlowRecords);
  is_slow = false;
  engine.reset();
  EXPECT_EQ(StoredLayout(), 3U);
  EXPECT_EQ(AllRecords(*Open(Options())).size(), size_t{kSlowRecords});
}

TEST_F(LayoutTest, NorForACheckpointThatLacksRoom) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.checkpoint_interval = {};
  const auto engine = Open(options);
  AwaitCheckpoint(engine.get());
  files.SetCapacity(0);
  Put(engine.get(), 1, 1);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->Full(); }));
  ASSERT_TRUE(engine->SetLevel(1));
  EXPECT_TRUE(engine->checkpoints_now());
  EXPECT_EQ(StoredLayout(), 3U);
}

}  // namespace
}  // namespace cartwheel
