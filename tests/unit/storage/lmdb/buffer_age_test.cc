// A buffer that never fills: when its checkpoint begins, and what a crash or a full disk does then.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "tests/unit/storage/faulty_file_system.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class BufferAge : public LmdbEngineTest {
 protected:
  static constexpr int kQuarterSeconds = 15 * 60;
  static constexpr uint64_t kBufferBytes = 1 << 20;

  void SetUp() override {
    if (!IsRoomy(disk_.path())) GTEST_SKIP() << "the disk is too full";
    options_.dir = disk_.path();
    options_.files = &files_;
    options_.now = [this] { return now_; };
    options_.segment_bytes = 2 << 20;
    Start();
  }
  void Rest() {
    ASSERT_TRUE(waker_.FlushUntil(engine_.get(), [this] { return !engine_->checkpoints_now(); }));
  }
  void Start() {
    engine_ = Open(options_);
    Rest();
  }
  void Kill() {
    files_.DieAt(1, false);
    engine_.reset();
    files_.Revive();
  }
  // Returns whether a checkpoint is under way afterwards.
  bool Pass(int seconds) {
    now_ += std::chrono::seconds(seconds);
    EXPECT_TRUE(engine_->Flush());
    return engine_->checkpoints_now();
  }
  // Ends one second before the checkpoint is due.
  void WriteForAQuarter() {
    for (int second = 1; second < kQuarterSeconds; ++second) {
      for (int i = 0; i < 8; ++i) Put(engine_.get(), 8 * second + i, 1, 500);
      engine_->Drop(TestPosition("key" + std::to_string(4 * second)));
      ASSERT_FALSE(Pass(1)) << second;
    }
  }

  ScratchDirectory disk_{ScratchDirectory::kOnDisk};
  FaultyFileSystem files_;
  std::chrono::steady_clock::time_point now_;
  LmdbOptions options_ = Options();
  std::unique_ptr<LmdbEngine> engine_;
};

TEST_F(BufferAge, IsFifteenMinutesFromTheFirstWrite) {
  EXPECT_FALSE(Pass(2 * kQuarterSeconds));
  WriteForAQuarter();
  EXPECT_TRUE(Pass(1));
}

TEST_F(BufferAge, AStartAfterFifteenMinutesOfLogLosesNothingAndKeepsItsBound) {
  WriteForAQuarter();
  const RecordMap wanted = AllRecords(*engine_);
  ASSERT_GT(engine_->stats().memory_bytes, 4 * kBufferBytes);
  Kill();
  options_.buffer_bytes = kBufferBytes;
  options_.buffer_growth = 1;
  engine_ = Open(options_);
  EXPECT_LT(engine_->stats().memory_bytes, 3 * kBufferBytes);
  EXPECT_EQ(engine_->may_have_lost(), "");
  EXPECT_TRUE(AllRecords(*engine_) == wanted);
  CheckSums(*engine_, wanted);
}

TEST_F(BufferAge, ADiskThatFillsBeforeTheCheckpointLosesNothingAndKeepsTheBound) {
  Kill();
  options_.buffer_bytes = 8 * kBufferBytes;
  options_.buffer_growth = 1;
  Start();
  WriteForAQuarter();
  files_.SetCapacity(0);
  ASSERT_TRUE(Pass(1));
  ASSERT_TRUE(waker_.FlushUntil(engine_.get(), [this] { return engine_->Full(); }));
  RecordMap wanted = AllRecords(*engine_);
  for (int i = 0; !engine_->TakesNothing(); ++i) {
    const std::string key = "gone" + std::to_string(i) + std::string(500, 'k');
    const std::string tombstone = TestRecord(key, 1, "", 0, Kind::kTombstone);
    const uint64_t sequence = engine_->Put(TestPosition(key), tombstone);
    Pass(1);
    ASSERT_LT(engine_->stats().memory_bytes, 2 * options_.buffer_bytes);
    if (engine_->sequences().stored >= sequence) wanted[TestPosition(key)] = tombstone;
  }
  Kill();
  files_.SetCapacity(UINT64_MAX);
  Start();
  EXPECT_TRUE(AllRecords(*engine_) == wanted);
  CheckSums(*engine_, wanted);
}

TEST_F(BufferAge, IsAMinuteIfTheDiskFillsAfterTheLastWrite) {
  Put(engine_.get(), 0, 1);
  ASSERT_TRUE(Pass(kQuarterSeconds));
  Rest();
  // Room for the log, and none for the reserve.
  files_.SetCapacity(2 * (options_.segment_bytes + options_.segment_bytes / 32) + 10'000);
  Put(engine_.get(), 1, 1);
  ASSERT_TRUE(Pass(kQuarterSeconds));
  engine_->Drop(TestPosition("key0"));
  Rest();
  ASSERT_TRUE(engine_->Full());
  Pass(1);
  Pass(60);
  EXPECT_TRUE(
      waker_.FlushUntil(engine_.get(), [this] { return engine_->stats().checkpoints == 4; }));
}

}  // namespace
}  // namespace cartwheel
