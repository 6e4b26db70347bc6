// When checkpoints begin, who waits for a late one, and a replay that outgrows the memory.
#include "storage/lmdb/checkpoint_policy.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

TEST(CheckpointBounds, GrowWithTheTreeWithinMemoryAndDisk) {
  constexpr uint64_t kUnit = 64 << 20;
  constexpr uint64_t kPlenty = uint64_t{1} << 50;
  const CheckpointBounds least{kUnit, 2 * kUnit};
  const auto expect = [&](const StoreRoom& room, uint64_t buffer, uint64_t log) {
    const CheckpointBounds bounds = GrownBounds(least, room);
    EXPECT_EQ(bounds.buffer_bytes, buffer * kUnit);
    EXPECT_EQ(bounds.log_bytes, log * kUnit);
  };
  expect({3 * kUnit, kPlenty, kPlenty}, 1, 2);
  expect({20 * kUnit, kPlenty, kPlenty}, 5, 5);
  expect({kPlenty, 48 * kUnit, kPlenty}, 3, 3);
  expect({kPlenty, kPlenty, 4 * kUnit}, 4, 4);
  expect({kPlenty, kPlenty, kPlenty}, 32, 32);
  expect({kPlenty, 0, 0}, 1, 2);
}

class CheckpointsTest : public LmdbEngineTest {
 protected:
  static constexpr uint64_t kBufferBytes = 1 << 20;

  LmdbOptions WithSmallBuffers() {
    LmdbOptions options = Options();
    options.buffer_bytes = kBufferBytes;
    options.buffer_growth = 1;
    options.segment_bytes = 12 << 20;
    options.checkpoint_interval = std::chrono::hours(1);
    return options;
  }
  bool Rests(LmdbEngine* engine) {
    return waker_.FlushUntil(engine, [engine] { return !engine->checkpoints_now(); });
  }
  // Returns how many writes begin a checkpoint.
  static int FillBuffer(LmdbEngine* engine) {
    int count = 0;
    while (engine->Flush() && !engine->checkpoints_now()) Put(engine, count++, 2, 500);
    return count;
  }
};

TEST_F(CheckpointsTest, AStalledOneHoldsClientsThenPeersAndNeverTheLoop) {
  std::mutex gate;
  LmdbOptions options = WithSmallBuffers();
  options.before_commit = [&gate] { const std::lock_guard<std::mutex> passes(gate); };
  const auto engine = Open(options);
  ASSERT_TRUE(Rests(engine.get()));
  std::unique_lock<std::mutex> stall(gate);
  const int first = FillBuffer(engine.get());
  std::vector<WriteHold> holds{engine->hold()};
  for (int i = first; i < 3 * first; ++i) {
    Put(engine.get(), i, 1, 500);
    ASSERT_TRUE(engine->Flush());
    if (engine->hold() != holds.back()) holds.push_back(engine->hold());
  }
  EXPECT_EQ(holds, (std::vector{WriteHold::kNone, WriteHold::kClients, WriteHold::kPeers,
                                WriteHold::kAll}));
  EXPECT_EQ(engine->stats().holds, 1U);
  stall.unlock();
  EXPECT_TRUE(waker_.FlushUntilFree(engine.get()));
  EXPECT_EQ(std::ssize(AllRecords(*engine)), 3 * first);
}

TEST_F(CheckpointsTest, ALargerTreeHasRarerOnesIfTheMachineHasTheMemory) {
  if (FreeDiskBytes(directory_.path()) < 256 * kBufferBytes) GTEST_SKIP() << "the disk is too full";
  const auto count_writes = [this](uint64_t machine_bytes) {
    LmdbOptions options = WithSmallBuffers();
    options.machine_bytes = machine_bytes;
    const auto engine = Open(options);
    EXPECT_TRUE(Rests(engine.get()));
    return FillBuffer(engine.get());
  };
  const int of_small_tree = count_writes(1000 * kBufferBytes);
  {
    const auto engine = Open(Options());
    for (int i = 0; i < 25'000; ++i) Put(engine.get(), i, 1, 500);
  }
  EXPECT_GT(count_writes(1000 * kBufferBytes), 3 * of_small_tree);
  EXPECT_EQ(count_writes(20 * kBufferBytes), of_small_tree);
}

TEST_F(CheckpointsTest, AReplayStaysWithinItsMemoryAndMayBeKilledAtAnyTransaction) {
  ScratchDirectory copies(ScratchDirectory::kOnDisk);
  const auto copy_name = [&copies](int number) {
    return copies.path() + "/" + std::to_string(number);
  };
  RecordMap wanted;
  {
    LmdbOptions options = WithSmallBuffers();
    options.buffer_bytes = 64 * kBufferBytes;
    const auto engine = Open(options);
    ASSERT_TRUE(Rests(engine.get()));
    for (int i = 0; i < 12'000; ++i) {
      Put(engine.get(), i % 10'000, 1 + i / 10'000, 500);
      if (i % 7 == 0) engine->Drop(TestPosition("key" + std::to_string(i / 3)));
      ASSERT_TRUE(engine->Flush());
    }
    ASSERT_EQ(engine->stats().checkpoints, 1U);
    wanted = AllRecords(*engine);
    std::filesystem::copy(directory_.path(), copy_name(0));
  }
  constexpr int kKills = 3;
  std::atomic<int> commits{0};
  for (int number = 0; number <= kKills; ++number) {
    LmdbOptions options = WithSmallBuffers();
    options.dir = copy_name(number);
    options.before_commit = [&] {
      if (++commits <= kKills) std::filesystem::copy(copy_name(0), copy_name(commits));
    };
    const auto engine = Open(options);
    ASSERT_GE(engine->stats().checkpoints, uint64_t{kKills});
    EXPECT_LT(engine->stats().memory_bytes, 3 * kBufferBytes);
    EXPECT_TRUE(AllRecords(*engine) == wanted);
    CheckSums(*engine, wanted);
    EXPECT_TRUE(IndexMatches(*engine));
  }
}

}  // namespace
}  // namespace cartwheel
