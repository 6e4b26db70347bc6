// The lmdb engine after the page cache has lost its file.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class ColdReadsTest : public LmdbEngineTest {
 protected:
  static constexpr int kKeys = 20'000;

  // Most records are small. Some have pages of their own, and some have pieces.
  static size_t BytesOf(int number) {
    return number % 1000 == 1 ? 300'000 : (number % 100 == 2 ? 9000 : 100);
  }
  static Position At(int number) { return TestPosition("key" + std::to_string(number)); }

  void SetUp() override {
    LmdbOptions options = Options();
    options.dir = on_disk_.path();
    options.segment_bytes = 32 << 20;
    engine_ = Open(options);
    EXPECT_FALSE(engine_->MayBeCold());
    for (int i = 0; i < kKeys; ++i) Put(engine_.get(), i, 1, BytesOf(i));
    engine_.reset();
    const int file = open((options.dir + "/" + kTreeName).c_str(), O_RDONLY);
    ASSERT_EQ(posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(file);
    engine_ = Open(options);
    ASSERT_TRUE(engine_->MayBeCold());
    DiskWaits waits;
    for (int i = kKeys - 10; i < kKeys; ++i) ASSERT_TRUE(engine_->Get(At(i)));
    if (!waits.HasWaited()) GTEST_SKIP() << "this file system keeps all pages in memory";
  }
  void ReadAll(std::vector<Stretch> stretches) {
    const uint64_t ticket = engine_->ReadAhead(std::move(stretches), ReadFor::kRequest);
    ASSERT_TRUE(waker_.FlushUntil(
        engine_.get(), [&] { return engine_->TakeEndedReads() == std::vector{ticket}; }));
    EXPECT_TRUE(engine_->HasRead(ticket));
  }

  ScratchDirectory on_disk_{ScratchDirectory::kOnDisk};
  std::unique_ptr<LmdbEngine> engine_;
};

// The keys from kKeys on have no record.
TEST_F(ColdReadsTest, ExactlyTheColdRecordsWaitForTheDisk) {
  int cold = 0;
  int wrong = 0;
  for (int i = 0; i < kKeys + 500; i += i % 100 < 3 ? 1 : 97) {
    DiskWaits waits;
    const bool is_cold = engine_->IsCold(At(i), Reach::kAll);
    wrong += waits.HasWaited() ? 1 : 0;
    ASSERT_TRUE(engine_->Get(At(i)));
    wrong += waits.HasWaited() != is_cold ? 1 : 0;
    cold += is_cold ? 1 : 0;
  }
  EXPECT_GT(cold, 300);
  EXPECT_LE(wrong, 10);  // the program's own pages may be on the disk, too
}

TEST_F(ColdReadsTest, ThreadsBringRecordsIntoMemory) {
  std::vector<Stretch> stretches;
  stretches.reserve(500);
  for (int i = 0; i < 500; ++i) stretches.push_back(Stretch::Of(At(i), Reach::kAll));
  const auto is_cold = [this](const Stretch& one) { return engine_->IsCold(one.first, one.reach); };
  EXPECT_GT(std::ranges::count_if(stretches, is_cold), 400);
  ReadAll(stretches);
  EXPECT_EQ(std::ranges::count_if(stretches, is_cold), 0);
}

TEST_F(ColdReadsTest, ATreeIsAllInMemoryOnlyAfterAllOfItsFileWasRead) {
  engine_.reset();
  const std::string path = on_disk_.path() + "/" + kTreeName;
  const auto tree = Tree::Open(path, 1 << 30).value();
  EXPECT_FALSE(tree->IsAllInMemory(1 << 30));
  std::ifstream(path).ignore(1 << 30);
  EXPECT_TRUE(tree->IsAllInMemory(1 << 30));
  EXPECT_FALSE(tree->IsAllInMemory(1 << 20));
}

TEST_F(ColdReadsTest, AnOutlineLeavesALargeValueOnTheDisk) {
  ReadAll({Stretch::Of(At(1))});
  EXPECT_FALSE(engine_->IsCold(At(1), Reach::kOutline));
  EXPECT_TRUE(engine_->IsCold(At(1), Reach::kAll));
}

TEST_F(ColdReadsTest, AWrittenRecordIsNotCold) {
  Put(engine_.get(), 2, 2, 9000);
  EXPECT_FALSE(engine_->IsCold(At(2), Reach::kAll));
}

TEST(RecentReads, ARenewedCopyOutlastsTheReadsOfOtherKeys) {
  RecentReads recent(1 << 20);
  const std::string image(1000, 'v');
  for (const char* key : {"renewed", "left alone"}) recent.Add(TestPosition(key), image);
  for (int i = 0; i < 5000; ++i) {
    recent.EndTurn();
    recent.Add(TestPosition(std::to_string(i)), image);
    ASSERT_TRUE(recent.Renew(TestPosition("renewed"))) << i;
  }
  EXPECT_EQ(recent.Find(TestPosition("renewed")), image);
  EXPECT_FALSE(recent.Renew(TestPosition("left alone")));
}

}  // namespace
}  // namespace cartwheel
