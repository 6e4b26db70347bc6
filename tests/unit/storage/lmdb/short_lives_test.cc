// Keys that are created and dropped between two checkpoints.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <semaphore>
#include <string>

#include "base/random.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

using ShortLives = LmdbEngineTest;

TEST_F(ShortLives, FillNoBufferButStillEndTheLog) {
  LmdbOptions options = Options();
  options.recent_bytes = 256 << 10;
  options.segment_bytes = 2 << 20;
  const auto engine = Open(options);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
  uint64_t first_bytes = 0;
  for (int i = 0; !engine->checkpoints_now(); ++i) {
    ASSERT_LT(i, 40'000);
    if (i == 1) first_bytes = engine->stats().memory_bytes;
    ASSERT_LE(engine->stats().memory_bytes, first_bytes + options.recent_bytes);
    Put(engine.get(), i, 1);
    Put(engine.get(), i, 2, 80);
    engine->Drop(TestPosition("key" + std::to_string(i)));
    ASSERT_TRUE(engine->Flush());
  }
  EXPECT_TRUE(AllRecords(*engine).empty());
}

TEST_F(ShortLives, ANameThatComesAgainNeedsNoSearchOfTheTree) {
  // The recent reads begin with a record from the tree.
  std::chrono::steady_clock::time_point now;
  LmdbOptions options = Options();
  options.now = [&now] { return now; };
  const auto engine = Open(options);
  for (int key = 1; key <= 3; ++key) {
    Put(engine.get(), key, 1);
    ASSERT_TRUE(engine->Flush());
    now += options.checkpoint_interval;
    ASSERT_TRUE(engine->Flush());
    ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
  }
  ASSERT_TRUE(engine->Get(TestPosition("key1"))->has_value());
  const Position at = TestPosition("key0");
  for (uint64_t version = 1; version < 4; ++version) {
    Put(engine.get(), 0, version);
    EXPECT_TRUE(engine->Get(at)->has_value());
    engine->DropIntact(at);
    ASSERT_TRUE(engine->Flush());
    EXPECT_FALSE(engine->Get(at)->has_value());
    EXPECT_EQ(engine->ReadAhead({Stretch::Of(at)}, ReadFor::kRequest), 0U);
  }
}

TEST_F(ShortLives, ALargeRecordGoesWhileItsPartsStillWaitForTheLog) {
  const ScratchDirectory copy;
  LmdbOptions options = Options();
  options.part_bytes = 4096;
  auto engine = Open(options);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
  Put(engine.get(), 0, 1, 100'000);
  ASSERT_TRUE(engine->Flush());
  engine->Drop(TestPosition("key0"));
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  EXPECT_TRUE(AllRecords(*engine).empty());
  std::filesystem::copy(options.dir, copy.path());
  options.dir = copy.path();
  engine = Open(options);
  EXPECT_TRUE(AllRecords(*engine).empty());
}

// Each key's older record lies in the tree, in a frozen buffer, or nowhere. The copy is taken in
// the middle of a checkpoint, so its tree is ahead of its mark.
TEST_F(ShortLives, NoOlderRecordReturnsDuringACheckpointOrAfterACrash) {
  const ScratchDirectory copy;
  std::binary_semaphore gate(1);  // with a mutex, ThreadSanitizer sees a cycle with LMDB's lock
  int commits = 0;
  std::chrono::steady_clock::time_point now;
  LmdbOptions options = Options();
  options.now = [&now] { return now; };
  options.checkpoint_records = 16;
  options.before_commit = [&] {
    gate.acquire();
    if (--commits == 0) std::filesystem::copy(directory_.path(), copy.path());
    gate.release();
  };
  auto engine = Open(options);
  const auto rest = [&] {
    ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
  };
  Random random(1);
  RecordMap wanted;
  uint64_t version = 0;
  const auto change_keys = [&] {
    for (int i = 0; i < 600; ++i) {
      const std::string key = std::to_string(random.Below(400));
      const Position at = TestPosition(key);
      if (random.Chance(1, 2)) {
        engine->Put(at, wanted[at] = TestRecord(key, ++version, "", 0, Kind::kTombstone));
      } else {
        ASSERT_EQ(engine->Get(at)->has_value(), wanted.erase(at) == 1);
        random.Chance(1, 2) ? engine->Drop(at) : engine->DropIntact(at);
      }
    }
    now += options.checkpoint_interval;
    ASSERT_TRUE(engine->Flush());
  };
  const auto check = [&] {
    EXPECT_TRUE(AllRecords(*engine) == wanted);
    EXPECT_TRUE(IndexMatches(*engine));
    CheckSums(*engine, wanted);
  };
  rest();
  change_keys();
  rest();
  gate.acquire();
  change_keys();
  change_keys();
  check();
  commits = 6;
  gate.release();
  rest();
  check();
  engine.reset();

  options.dir = copy.path();
  gate.acquire();
  engine = Open(options);
  check();
  gate.release();
  rest();
  check();
  engine.reset();
}

}  // namespace
}  // namespace cartwheel
