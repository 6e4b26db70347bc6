// Large collections in the durable engine. fault_injection_test.cc kills it among their changes.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/unit/storage/collection/open_hash.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class OpenRecordTest : public LmdbEngineTest {
 protected:
  // The records stay whole. paged_collections_test.cc is about the others.
  LmdbOptions Options() {
    LmdbOptions options = LmdbEngineTest::Options();
    options.pages_from_bytes = SIZE_MAX;
    return options;
  }
  // Stores a hash of about 70 bytes a field, whole.
  void Fill(StorageEngine* engine, const std::string& key, int fields) {
    OpenHash hash(engine, key);
    const std::string value(32, 'v');
    for (int i = 0; i < fields; ++i) hash.Change(++version_, std::to_string(i), value);
    EXPECT_FALSE(hash.Store());
  }
  bool Set(StorageEngine* engine, const std::string& key, std::string_view field,
           std::string_view value) {
    OpenHash hash(engine, key);
    hash.Change(++version_, field, value);
    return hash.Store();
  }
  // Opens what a crash would leave of the running engine, once `edit` has changed its log.
  template <typename Edit>
  std::unique_ptr<LmdbEngine> OpenCopy(StorageEngine* engine, const Edit& edit) {
    EXPECT_TRUE(waker_.FlushUntilStored(engine));
    std::filesystem::copy(directory_.path(), copy_.path());
    for (const auto& segment : Segments(copy_.path())) {
      std::ifstream in(segment, std::ios::binary);
      std::string bytes{std::istreambuf_iterator<char>(in), {}};
      edit(&bytes);
      std::ofstream(segment, std::ios::binary) << bytes;
    }
    LmdbOptions options = Options();
    options.dir = copy_.path();
    options.recover = true;
    return Open(options);
  }
  std::unique_ptr<LmdbEngine> OpenQuiet(LmdbOptions options) {
    options.segment_bytes = 8 << 20;
    auto engine = Open(std::move(options));
    EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return !engine->checkpoints_now(); }));
    return engine;
  }

  static bool LacksChanges(const LmdbEngine& engine) {
    return engine.may_have_lost().starts_with("the log has changes");
  }

  uint64_t version_ = 0;
  ScratchDirectory copy_;
};

TEST_F(OpenRecordTest, AWriteLogsItsElementAndNotTheCollection) {
  const auto engine = OpenQuiet(Options());
  Fill(engine.get(), "big", 10'000);
  ASSERT_TRUE(engine->Flush());
  const uint64_t before = engine->stats().log_bytes_written;
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(Set(engine.get(), "big", std::to_string(i * 150), i % 4 == 0 ? "" : "new"));
  }
  ASSERT_TRUE(engine->Flush());
  EXPECT_LT(engine->stats().log_bytes_written - before, 100U * 400);

  const OpenRecord now = OpenHash(engine.get(), "big").record();
  EXPECT_EQ(engine->Get(TestPosition("big")).value()->image, now.Encode());
  const RecordMap records = AllRecords(*engine);
  EXPECT_EQ(records.at(TestPosition("big")), now.Encode());
  CheckSums(*engine, records);

  ASSERT_TRUE(engine->Scan({}, kLastPosition, [&](const Position& at, ScannedRecord& met) {
    EXPECT_EQ(met.Head()->version_hash, now.version_hash);
    EXPECT_EQ(met.Outline(), &engine->FindOpen(at)->object);
    return true;
  }));

  const auto restarted = OpenCopy(engine.get(), [](std::string*) {});
  EXPECT_EQ(OpenHash(restarted.get(), "big").record().object, now.object);
  EXPECT_EQ(OpenHash(restarted.get(), "big").record().mark, now.mark);
  EXPECT_FALSE(LacksChanges(*restarted));
  CheckSums(*restarted, AllRecords(*restarted));
}

TEST_F(OpenRecordTest, ACleanStopWritesChangesThatOnlyTheLogHas) {
  Fill(Open(Options()).get(), "big", 100);
  ASSERT_TRUE(Set(Open(Options()).get(), "big", "one more", "v"));
  const auto engine = Open(Options());
  EXPECT_EQ(engine->replay().replayed, 0U);
  EXPECT_EQ(OpenHash(engine.get(), "big").Count(), 101U);
}

TEST_F(OpenRecordTest, TheOldestRecordsCloseAndKeepTheirChanges) {
  LmdbOptions options = Options();
  options.open_bytes = 50'000;
  const auto engine = OpenQuiet(options);
  Fill(engine.get(), "largest", 3000);
  for (int i = 0; i < 30; ++i) {
    const std::string key = std::to_string(i);
    Fill(engine.get(), key, 100);
    ASSERT_TRUE(Set(engine.get(), key, "one more", "v"));
    ASSERT_TRUE(Set(engine.get(), "largest", key, "v"));
    ASSERT_TRUE(engine->Flush());
    ASSERT_NE(engine->FindOpen(TestPosition("largest")), nullptr);
  }
  EXPECT_EQ(engine->FindOpen(TestPosition("20")), nullptr);
  EXPECT_NE(engine->FindOpen(TestPosition("28")), nullptr);
  CheckSums(*engine, AllRecords(*engine));
  for (int i = 0; i < 30; ++i) EXPECT_EQ(OpenHash(engine.get(), std::to_string(i)).Count(), 101U);
}

TEST_F(OpenRecordTest, NoChangeOvertakesTheImageThatItChanges) {
  LmdbOptions options = Options();
  options.part_bytes = 10'000;
  const auto engine = OpenQuiet(options);
  Fill(engine.get(), "big", 1000);
  ASSERT_TRUE(engine->Flush());
  EXPECT_TRUE(Set(engine.get(), "big", "second", "v"));
  ASSERT_TRUE(engine->Flush());
  EXPECT_LT(engine->sequences().stored, engine->FindOpen(TestPosition("big"))->sequence);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  EXPECT_TRUE(Set(engine.get(), "big", "third", "v"));
  EXPECT_EQ(OpenHash(OpenCopy(engine.get(), [](std::string*) {}).get(), "big").Count(), 1002U);
}

// The later changes would claim the dot of an element that is missing. The next merge would then
// delete that element on all replicas.
TEST_F(OpenRecordTest, AfterALostChangeTheLaterOnesDoNotApply) {
  const auto engine = OpenQuiet(Options());
  Fill(engine.get(), "big", 100);
  ASSERT_TRUE(Set(engine.get(), "big", "first", "v"));
  const Object whole = OpenHash(engine.get(), "big").record().object;
  ASSERT_TRUE(Set(engine.get(), "big", "second", "gets damaged"));
  engine->SyncSoon(engine->sequences().applied);
  ASSERT_TRUE(waker_.FlushUntil(
      engine.get(), [&] { return engine->sequences().synced == engine->sequences().applied; }));
  ASSERT_TRUE(engine->Flush());
  ASSERT_TRUE(Set(engine.get(), "big", "third", "v"));
  const auto restarted = OpenCopy(engine.get(), [](std::string* log) {
    if (const size_t at = log->find("gets damaged"); at != std::string::npos) (*log)[at] ^= 1;
  });
  ASSERT_EQ(restarted->replay().damaged.size(), 1U);
  EXPECT_EQ(OpenHash(restarted.get(), "big").record().object, whole);
}

TEST_F(OpenRecordTest, AStartReportsChangesWhoseRecordIsDamaged) {
  Fill(Open(Options()).get(), "big", 100);
  const auto engine = OpenQuiet(Options());
  ASSERT_TRUE(Set(engine.get(), "big", "one more", "v"));
  const auto restarted = OpenCopy(engine.get(), [this](std::string*) {
    std::fstream tree(copy_.path() + "/tree.mdb", std::ios::binary | std::ios::in | std::ios::out);
    const std::string bytes{std::istreambuf_iterator<char>(tree), {}};
    tree.seekp(static_cast<std::streamoff>(bytes.find("vvvvvvvv"))).put('w');
  });
  EXPECT_TRUE(restarted->Get(TestPosition("big")).value()->damaged);
  EXPECT_TRUE(LacksChanges(*restarted));
}

}  // namespace
}  // namespace cartwheel
