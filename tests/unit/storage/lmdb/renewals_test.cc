// The log takes a string that keeps its value without those bytes.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <mutex>
#include <string>

#include "base/random.h"
#include "storage/cell.h"
#include "storage/renewal.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

// Its context has no gap.
std::string CellRecord(std::string_view key, uint64_t version, std::string value) {
  Object object =
      DecodeObject(ParseRecord(TestRecord(key, version, std::move(value)))->object).value();
  object.context.AddRun({object.siblings[0].dot.actor, 1, version});
  return EncodeRecord(TestPosition(key), 0, key, object, 0);
}

class LoggedRenewals : public LmdbEngineTest {
 protected:
  LoggedRenewals() {
    options_.now = [this] { return now_; };
  }

  void Start() {
    engine_ = Open(options_);
    engine_->AllowRenewals(true);
  }
  void Rest() {
    ASSERT_TRUE(waker_.FlushUntil(engine_.get(), [&] { return !engine_->checkpoints_now(); }));
  }
  void BeginCheckpoint() {
    now_ += options_.checkpoint_interval;
    ASSERT_TRUE(engine_->Flush());
  }
  // Returns the bytes that the log has got.
  uint64_t Write(const std::string& key, const std::string& value) {
    const uint64_t before = engine_->stats().log_bytes_written;
    engine_->Put(TestPosition(key),
                 wanted_[TestPosition(key)] = CellRecord(key, ++version_, value));
    EXPECT_TRUE(engine_->Flush());
    return engine_->stats().log_bytes_written - before;
  }
  void CopyFiles() { std::filesystem::copy(directory_.path(), copy_.path()); }
  void ExpectCopyHasAll() {
    engine_.reset();
    options_.dir = copy_.path();
    Start();
    EXPECT_FALSE(engine_->may_have_lost().contains("changes of a key"));
    EXPECT_TRUE(AllRecords(*engine_) == wanted_);
    EXPECT_TRUE(IndexMatches(*engine_));
    CheckSums(*engine_, wanted_);
    engine_.reset();
  }

  const ScratchDirectory copy_;
  std::chrono::steady_clock::time_point now_;
  LmdbOptions options_ = Options();
  RecordMap wanted_;
  uint64_t version_ = 0;
  std::unique_ptr<LmdbEngine> engine_;
};

TEST_F(LoggedRenewals, HaveNoValueAndSurviveACrash) {
  Start();
  Rest();
  for (const size_t bytes : {kLeastRenewedBytes, size_t{1500}, Cell::kMostValueBytes}) {
    std::string value(bytes, 'v');
    EXPECT_GT(Write("key", value), bytes);
    EXPECT_LT(Write("key", value), kLeastRenewedBytes + 3 * kLogHeadBytes);
    value.front() = 'w';
    EXPECT_GT(Write("key", value), bytes);
    Write("key", value);
  }
  CopyFiles();
  ExpectCopyHasAll();
}

TEST_F(LoggedRenewals, NeedTheirFeature) {
  engine_ = Open(options_);
  const std::string value(1500, 'v');
  Write("key", value);
  EXPECT_GT(Write("key", value), value.size());
}

TEST_F(LoggedRenewals, RestOnACompressedRecordOfTheTree) {
  options_.compression = true;
  options_.rest_time = {};
  const std::string value(1500, 'v');
  Start();
  Write("key", value);
  engine_.reset();
  Start();
  Rest();
  EXPECT_LT(Write("key", value), 400U);
  CopyFiles();
  ExpectCopyHasAll();
}

TEST_F(LoggedRenewals, DoNotOvertakeAParentThatWaitsInParts) {
  const std::string value(4000, 'v');
  options_.part_bytes = CellRecord("key", 1, value).size();
  Start();
  Rest();
  // Its longer counter makes it a large write.
  engine_->Put(TestPosition("key"), CellRecord("key", 1 << 20, value));
  Write("key", value);
  ASSERT_TRUE(waker_.FlushUntilStored(engine_.get()));
  CopyFiles();
  ExpectCopyHasAll();
}

// The copy is taken in the middle of a checkpoint, so its tree has later versions than the parents.
TEST_F(LoggedRenewals, SurviveACheckpointThatIsCutShort) {
  std::mutex gate;
  int commits = 0;
  options_.segment_bytes = 2 << 20;
  options_.checkpoint_records = 16;
  options_.before_commit = [&] {
    const std::lock_guard<std::mutex> passes(gate);
    if (--commits == 0) CopyFiles();
  };
  Random random(1);
  const auto change_keys = [&] {
    for (int i = 0; i < 600; ++i) {
      const std::string key = std::to_string(random.Below(200));
      if (random.Chance(1, 10)) {
        wanted_.erase(TestPosition(key));
        engine_->Drop(TestPosition(key));
      } else {
        Write(key, key + std::string(300, random.Chance(1, 5) ? 'w' : 'v'));
      }
    }
    BeginCheckpoint();
  };
  Start();
  Rest();
  change_keys();
  Rest();
  {
    const std::lock_guard<std::mutex> stall(gate);
    change_keys();
    change_keys();
    commits = 6;
  }
  Rest();
  ExpectCopyHasAll();
}

}  // namespace
}  // namespace cartwheel
