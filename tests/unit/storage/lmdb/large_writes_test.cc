// Images that go into the log in parts. Other writes do not wait for them. A crash between two
// parts leaves the old record.
#include "storage/lmdb/log/large_writes.h"

#include "tests/unit/storage/faulty_file_system.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

constexpr size_t kPartBytes = 1000;
constexpr size_t kLargeBytes = 10 * kPartBytes;

class LargeWritesTest : public LmdbEngineTest {
 protected:
  LmdbOptions SmallParts() {
    LmdbOptions options = Options();
    options.part_bytes = kPartBytes;
    options.files = &files_;
    return options;
  }
  static uint64_t Put(StorageEngine* engine, const std::string& key, uint64_t version,
                      size_t bytes) {
    return engine->Put(TestPosition(key), TestRecord(key, version, std::string(bytes, 'v')));
  }
  static std::string ImageOf(StorageEngine* engine, const std::string& key) {
    const auto found = engine->Get(TestPosition(key));
    return found && found->has_value() ? std::string((*found)->image) : "";
  }
  static std::string Large(const std::string& key, uint64_t version) {
    return TestRecord(key, version, std::string(kLargeBytes, 'v'));
  }
  // Flushes until the write is stored; returns how many turns that took.
  static int FlushUntilStored(StorageEngine* engine, uint64_t sequence) {
    int turns = 0;
    while (engine->sequences().stored < sequence) {
      EXPECT_TRUE(engine->Flush());
      EXPECT_LT(++turns, 100);
    }
    return turns;
  }

  FaultyFileSystem files_;
};

TEST_F(LargeWritesTest, ASmallWriteIsStoredWhileALargeOneIsUnderWay) {
  const auto engine = Open(SmallParts());
  const uint64_t large = Put(engine.get(), "large", 1, kLargeBytes);
  const uint64_t small = Put(engine.get(), "small", 1, 10);
  EXPECT_EQ(ImageOf(engine.get(), "large"), Large("large", 1));
  ASSERT_TRUE(engine->Flush());
  EXPECT_GE(engine->sequences().stored, small);
  EXPECT_LT(engine->sequences().stored, large);
  EXPECT_GE(engine->sequences().applied, large);
  EXPECT_GE(FlushUntilStored(engine.get(), large), 9);
  const uint64_t next = Put(engine.get(), "small", 2, 10);
  EXPECT_GT(next, large);
  EXPECT_EQ(FlushUntilStored(engine.get(), next), 1);
}

TEST_F(LargeWritesTest, AStartFindsWhatWasStored) {
  // The copy of the directory is what kill -9 leaves.
  LmdbOptions on_disk = Options();
  on_disk.part_bytes = kPartBytes;
  const auto engine = Open(on_disk);
  const uint64_t first = Put(engine.get(), "large", 1, kLargeBytes);
  Put(engine.get(), "other", 1, kLargeBytes);
  FlushUntilStored(engine.get(), first);
  ASSERT_TRUE(engine->Flush());
  ScratchDirectory copy;
  std::filesystem::copy(
      directory_.path(), copy.path(),
      std::filesystem::copy_options::recursive | std::filesystem::copy_options::overwrite_existing);
  on_disk.dir = copy.path();
  const auto again = Open(on_disk);
  EXPECT_EQ(ImageOf(again.get(), "large"), Large("large", 1));
  EXPECT_EQ(ImageOf(again.get(), "other"), "");  // of which only a part was written
}

TEST_F(LargeWritesTest, AReplacementStandsForALargeImage) {
  const auto engine = Open(SmallParts());
  const uint64_t large = Put(engine.get(), "key", 1, kLargeBytes);
  const uint64_t second = Put(engine.get(), "second", 1, kLargeBytes);
  ASSERT_TRUE(engine->Flush());
  Put(engine.get(), "key", 2, 10);
  engine->Drop(TestPosition("second"));
  EXPECT_EQ(FlushUntilStored(engine.get(), second), 1);
  EXPECT_GT(second, large);
  ASSERT_TRUE(engine->Close());
  const auto again = Open(SmallParts());
  EXPECT_EQ(ImageOf(again.get(), "key"), TestRecord("key", 2, std::string(10, 'v')));
  EXPECT_EQ(ImageOf(again.get(), "second"), "");
}

TEST_F(LargeWritesTest, ACloseWritesAllParts) {
  auto engine = Open(SmallParts());
  Put(engine.get(), "large", 1, kLargeBytes);
  ASSERT_TRUE(engine->Close());
  engine = Open(SmallParts());
  EXPECT_EQ(ImageOf(engine.get(), "large"), Large("large", 1));
}

// The engine dies within the turn's Flush, or right after it.
TEST_F(LargeWritesTest, AFinishedOneSurvivesOnlyWithItsTurn) {
  for (const bool finishes_first : {false, true}) {
    for (const bool tears : {false, true}) {
      SCOPED_TRACE(testing::Message() << "first " << finishes_first << ", torn " << tears);
      const ScratchDirectory directory;
      FaultyFileSystem files;
      LmdbOptions options = SmallParts();
      options.dir = directory.path();
      options.files = &files;
      options.fsync = FsyncPolicy::kNo;  // no sync may take the fault in place of the write
      auto engine = Open(options);
      ASSERT_TRUE(engine->Flush());
      const uint64_t large = Put(engine.get(), "large", 1, kLargeBytes);
      if (finishes_first) engine->FinishLargeWrite(large);
      // A torn write keeps its first half. That has the whole large value, or some small ones.
      constexpr int kSmall = 60;
      for (int key = 0; key < kSmall; ++key) Put(engine.get(), std::to_string(key), 1, 500);
      engine->FinishLargeWrite(large);
      if (tears) files.DieAt(1, true);
      EXPECT_EQ(engine->Flush().has_value(), !tears);
      if (!tears) files.DieAt(1, false);
      engine.reset();
      files.Revive();
      engine = Open(options);
      EXPECT_TRUE(ImageOf(engine.get(), "large") == (tears ? "" : Large("large", 1)));
      EXPECT_EQ(engine->stats().records, tears ? 0U : kSmall + 1U);
    }
  }
}

// The engine dies at every call to its log's disk. Afterwards all stored writes are there, and
// every key has one of its versions.
TEST_F(LargeWritesTest, SurviveDeathAtEveryCall) {
  for (uint64_t call = 1; call < 90; ++call) {
    SCOPED_TRACE("call " + std::to_string(call));
    ScratchDirectory directory;
    FaultyFileSystem files;
    LmdbOptions options = Options();
    options.dir = directory.path();
    options.part_bytes = kPartBytes;
    options.files = &files;
    files.DieAt(call, call % 2 == 0);
    uint64_t stored[3] = {};  // the highest stored version of each key
    if (auto engine = LmdbEngine::Open(options)) {
      std::vector<std::pair<int, uint64_t>> written;  // key and sequence, the version is the index
      for (uint64_t turn = 1; turn <= 30; ++turn) {
        const int key = static_cast<int>(turn % 3);
        const size_t bytes = turn % 7 == 0 || key == 0 ? kLargeBytes / 2 : 10;
        written.emplace_back(key, Put(engine->get(), std::to_string(key), turn, bytes));
        const bool alive = (*engine)->Flush().has_value();
        for (size_t i = 0; i < written.size(); ++i) {
          if (written[i].second <= (*engine)->sequences().stored) stored[written[i].first] = i + 1;
        }
        if (!alive) break;
      }
      (void)(*engine)->Close();
    }
    files.Revive();  // kill -9: the kernel keeps all
    auto engine = LmdbEngine::Open(options);
    ASSERT_TRUE(engine) << engine.error().message;
    for (int key = 0; key < 3; ++key) {
      const std::string image = ImageOf(engine->get(), std::to_string(key));
      uint64_t found = 0;
      for (uint64_t turn = 1; turn <= 30; ++turn) {
        const size_t bytes = turn % 7 == 0 || key == 0 ? kLargeBytes / 2 : 10;
        const bool is = image == TestRecord(std::to_string(key), turn, std::string(bytes, 'v'));
        if (is && turn % 3 == static_cast<uint64_t>(key)) found = turn;
      }
      EXPECT_GE(found, stored[key]) << "key " << key;
      EXPECT_EQ(found == 0, image.empty()) << "key " << key;
    }
  }
}

}  // namespace
}  // namespace cartwheel
