// The durable engine on a full disk: it refuses values, reads, starts and ends, and heals.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

#include "storage/lmdb/lmdb_engine.h"
#include "tests/unit/storage/faulty_file_system.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

using LmdbFullDisk = LmdbEngineTest;

TEST_F(LmdbFullDisk, RefusesValuesOnAFullDiskAndHeals) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.buffer_bytes = 64 << 10;
  options.buffer_growth = 1;
  options.segment_bytes = 64 << 10;
  options.files = &files;
  const auto engine = Open(std::move(options));
  EXPECT_FALSE(engine->Full());
  // The active segment and the reserve: no room for the next spare.
  files.SetCapacity(2 * (64 << 10) + 4000);
  int puts = 0;
  while (!engine->Full() && puts < 5000) {
    Put(engine.get(), ++puts, 1);
    ASSERT_TRUE(engine->Flush());
  }
  EXPECT_TRUE(engine->Full());
  // Accepted writes stay. Tombstones and drops still work.
  engine->Drop(TestPosition("key1"));
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  EXPECT_EQ(AllRecords(*engine).size(), static_cast<size_t>(puts) - 1);
  files.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->Full(); }));
  EXPECT_TRUE(engine->Close());
}

TEST_F(LmdbFullDisk, StartsWithoutAnyRoomAndReads) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  auto engine = Open(options);
  for (int i = 0; i < 20; ++i) Put(engine.get(), i, 1);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  files.DieAt(1, false);
  engine.reset();
  files.Revive();

  files.SetCapacity(0);
  engine = Open(options);
  ASSERT_NE(engine, nullptr);
  EXPECT_TRUE(engine->Full());
  EXPECT_TRUE(engine->TakesNothing());
  EXPECT_EQ(AllRecords(*engine).size(), 20U);
  // The engine reports no write as stored before the disk has it.
  const uint64_t dropped = engine->Drop(TestPosition("key1"));
  ASSERT_TRUE(engine->Flush());
  EXPECT_EQ(engine->sequences().stored, 0U);
  EXPECT_GT(dropped, 0U);
  EXPECT_GE(engine->sequences().applied, dropped);

  files.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->Full(); }));
  Put(engine.get(), 30, 1);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  engine.reset();
  engine = Open(options);
  EXPECT_EQ(AllRecords(*engine).size(), 20U);
  CheckSums(*engine, AllRecords(*engine));
}

TEST_F(LmdbFullDisk, HoldsBackWhatAFullLogHasNoRoomFor) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.segment_bytes = 64 << 10;
  auto engine = Open(options);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().checkpoints > 0; }));
  files.SetCapacity(0);
  int puts = 0;
  while (!engine->TakesNothing() && puts < 100) {
    ++puts;
    Put(engine.get(), puts, 1, puts % 2 == 0 ? 100'000 : 5000);
    ASSERT_TRUE(engine->Flush());
  }
  EXPECT_TRUE(engine->TakesNothing());
  for (int i = 0; i < 10; ++i) Put(engine.get(), ++puts, 1, i % 2 == 0 ? 100'000 : 5000);
  ASSERT_TRUE(engine->Flush());
  EXPECT_LT(engine->sequences().stored, engine->sequences().applied);
  EXPECT_EQ(AllRecords(*engine).size(), static_cast<size_t>(puts));
  files.SetCapacity(UINT64_MAX);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  files.DieAt(1, false);
  engine.reset();
  files.Revive();
  engine = Open(options);
  EXPECT_EQ(AllRecords(*engine).size(), static_cast<size_t>(puts));
}

// The second turn writes more than is left of the segment.
TEST_F(LmdbFullDisk, GoesOnInTheSpareSegmentOfAFullDisk) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.segment_bytes = 64 << 10;
  int puts = 0;
  for (const bool is_checkpointed : {false, true}) {
    auto engine = Open(options);
    ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().checkpoints == 1; }));
    files.SetCapacity(0);
    for (int turn = 0; turn < 2; ++turn) {
      for (int i = 0; i < 8; ++i) Put(engine.get(), ++puts, 1, 5000);
      ASSERT_TRUE(waker_.FlushUntilStored(engine.get())) << "turn " << turn;
    }
    if (is_checkpointed) {
      files.SetCapacity(UINT64_MAX);
      ASSERT_TRUE(
          waker_.FlushUntil(engine.get(), [&] { return engine->stats().checkpoints == 2; }));
    }
    const auto records = AllRecords(*engine);
    EXPECT_EQ(records.size(), static_cast<size_t>(puts));
    files.DieAt(1, false);
    engine.reset();
    files.SetCapacity(UINT64_MAX);
    files.Revive();
    engine = Open(options);
    EXPECT_EQ(AllRecords(*engine), records);
    CheckSums(*engine, records);
    EXPECT_EQ(engine->replay().cut, "");
  }
}

TEST_F(LmdbFullDisk, TakesValuesAgainWhenEnoughWasDropped) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.segment_bytes = 1 << 20;
  options.checkpoint_interval = std::chrono::milliseconds(20);
  const auto engine = Open(options);
  for (int i = 0; i < 60; ++i) Put(engine.get(), i, 1, 10'000);
  // Room for the log, and none for the reserve.
  files.SetCapacity(2 * (options.segment_bytes + options.segment_bytes / 32) + 10'000);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] {
    Put(engine.get(), 60, 1);
    return engine->Full();
  }));
  int dropped = 0;
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] {
    engine->Drop(TestPosition("key" + std::to_string(dropped++ % 60)));
    return !engine->Full();
  }));
}

TEST_F(LmdbFullDisk, DropsDoNotWaitForTheUsualCheckpoint) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.checkpoint_interval = std::chrono::hours(1);
  auto engine = Open(options);
  for (int i = 0; i < 60; ++i) Put(engine.get(), i, 1, 10'000);
  engine.reset();
  // Room for the log, and none for the reserve.
  files.SetCapacity(2 * (options.segment_bytes + options.segment_bytes / 32) + 10'000);
  engine = Open(options);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
  ASSERT_TRUE(engine->Full());
  for (int i = 0; i < 60; ++i) engine->Drop(TestPosition("key" + std::to_string(i)));
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->Full(); }));
}

TEST_F(LmdbFullDisk, EndsCleanlyOnAFullDisk) {
  FaultyFileSystem files;
  LmdbOptions options = Options();
  options.files = &files;
  options.boot = "this one";
  auto engine = Open(options);
  for (int i = 0; i < 20; ++i) Put(engine.get(), i, 1);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  files.SetCapacity(0);
  const auto closed = engine->Close();
  EXPECT_TRUE(closed) << closed.error().message;
  files.LosePowerCompletely();
  options.boot = "the next";
  engine = Open(options);
  EXPECT_EQ(engine->may_have_lost(), "");
  EXPECT_EQ(AllRecords(*engine).size(), 20U);
}

}  // namespace
}  // namespace cartwheel
