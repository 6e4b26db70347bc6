// Checkpoints compress records and pages. No reader of the engine notices that.
#include "base/compression.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "base/coding.h"
#include "base/feature.h"
#include "base/random.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "storage/lmdb/tree/tree_reader.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

class CompressionTest : public LmdbEngineTest {
 protected:
  std::unique_ptr<LmdbEngine> OpenStore(bool compression = true) {
    LmdbOptions options = Options();
    options.segment_bytes = 8 << 20;
    options.least_shrink_bytes = 1 << 20;
    options.checkpoint_interval = {};
    options.compression = compression;
    options.rest_time = rest_time_;
    return Open(options);
  }
  std::string Prose(size_t bytes) {
    std::string text;
    while (text.size() < bytes) text += "word " + std::to_string(random_.Below(50)) + ", ";
    return text.substr(0, bytes);
  }
  std::string Noise(size_t bytes) {
    std::string noise;
    while (noise.size() < bytes) PutFixed64(&noise, random_.Next());
    return noise;
  }
  void Store(LmdbEngine* engine, const std::string& key, const Object& object) {
    const Position position = TestPosition(key);
    engine->Put(position, expected_[position] = EncodeRecord(position, 0, key, object, 1));
  }
  void StoreString(LmdbEngine* engine, const std::string& key, std::string value) {
    ++version_;
    const int64_t expires_at_ms = static_cast<int64_t>(version_ % 2 * version_) * 1000;
    Store(engine, key,
          DeltaOf({}, {.dot = {{1, 1}, version_},
                       .time = first_time_ + version_,
                       .operation = version_,
                       .expires_at_ms = expires_at_ms,
                       .bytes = std::move(value)}));
  }
  // A hash whose fields expire, so that its due time lies in the compressed bytes.
  void StoreHash(LmdbEngine* engine, const std::string& key, int fields) {
    Object object;
    Events events{.next = {{1, ++version_}, 1}, .time = first_time_ + version_};
    Collection hash(ElementKind::kHash, {}, &object, &events);
    const auto deadline_ms = static_cast<int64_t>(version_) * 1000;
    for (int i = 0; i < fields; ++i) hash.Put(std::to_string(i), Prose(300), deadline_ms);
    Store(engine, key, object);
    const Position position = TestPosition(key);
    if (fields > 100) engine->KeepOpen(position, DecodeOpenRecord(expected_[position]).value());
  }
  void ExpectAll(LmdbEngine* engine) {
    for (const auto& [position, image] : expected_) {
      const auto found = engine->Get(position).value();
      ASSERT_TRUE(found && !found->damaged && found->image == image);
    }
    EXPECT_TRUE(AllRecords(*engine) == expected_);
    CheckSums(*engine, expected_);
    EXPECT_TRUE(IndexMatches(*engine));
  }

  std::string TreePath() const { return directory_.path() + "/" + kTreeName; }
  // Of a closed engine.
  size_t CountCompressed(const std::string& table) {
    size_t count = 0;
    const auto visit = [&](std::string_view, std::string_view value) {
      count += (table == "data" ? IsCompressed(value) : Compressor::IsFrame(value)) ? 1 : 0;
      return Result<void>();
    };
    EXPECT_TRUE(TreeReader::Open(TreePath()).value()->ForEach(table.c_str(), visit));
    return count;
  }
  std::string FirstValueOf(const char* table) {
    std::string first;
    const auto visit = [&](std::string_view, std::string_view value) {
      if (first.empty()) first = value;
      return Result<void>();
    };
    EXPECT_TRUE(TreeReader::Open(TreePath()).value()->ForEach(table, visit));
    return first;
  }
  void DamageLastByteOf(const std::string& value) {
    std::fstream tree(TreePath(), std::ios::binary | std::ios::in | std::ios::out);
    const std::string bytes{std::istreambuf_iterator<char>(tree), {}};
    for (size_t at = 0; (at = bytes.find(value, at)) != std::string::npos; ++at) {
      tree.seekp(static_cast<std::streamoff>(at + value.size() - 1))
          .put(static_cast<char>(value.back() ^ 1));
    }
  }

  Random random_{1};
  uint64_t version_ = 0;
  uint64_t first_time_ = 0;  // hybrid
  std::chrono::seconds rest_time_{3600};
  RecordMap expected_;
};

TEST_F(CompressionTest, EveryFormComesBackAsItWasWrittenAlsoAfterItIsReplaced) {
  for (int round = 0; round < 2; ++round) {
    auto engine = OpenStore();
    for (const size_t bytes : {10, 1000, 3000, 60'000, 100'000}) {
      StoreString(engine.get(), "text" + std::to_string(bytes), Prose(bytes));
      StoreString(engine.get(), "noise" + std::to_string(bytes), Noise(bytes));
    }
    StoreHash(engine.get(), "small", 10);
    StoreHash(engine.get(), "paged", 1000);
    engine.reset();
    EXPECT_GE(CountCompressed("data"), 4U);
    EXPECT_LE(CountCompressed("data"), 5U);
    ExpectAll(OpenStore(/*compression=*/false).get());
  }
}

TEST_F(CompressionTest, NeedsItsOption) {
  StoreString(OpenStore(false).get(), "no option", Prose(1000));
  EXPECT_EQ(CountCompressed("data"), 0U);
  auto engine = OpenStore(false);
  engine->SetCompression(true);
  StoreString(engine.get(), "both", Prose(1000));
  engine.reset();
  EXPECT_EQ(CountCompressed("data"), 1U);
  ExpectAll(OpenStore().get());
}

TEST_F(CompressionTest, ATurnMayReadMoreThanTheRecentReadsTake) {
  auto engine = OpenStore();
  for (int i = 0; i < 100; ++i) StoreString(engine.get(), std::to_string(i), Prose(50'000));
  engine.reset();
  engine = OpenStore();
  std::map<Position, std::string_view> views;
  for (const auto& [position, image] : expected_) views[position] = (*engine->Get(position))->image;
  for (const auto& [position, image] : expected_) ASSERT_TRUE(views[position] == image);
  for (const auto& [position, view] : views) {
    ASSERT_EQ((*engine->Get(position))->image.data(), view.data()) << "it was expanded again";
  }
}

TEST_F(CompressionTest, APeekExpandsNoLongString) {
  StoreString(OpenStore().get(), "key", Prose(5000));
  const auto engine = OpenStore();
  const Found peeked = *engine->Peek(TestPosition("key")).value();
  EXPECT_TRUE(peeked.unread && !peeked.damaged && IsCompressed(peeked.image));
  EXPECT_TRUE(engine->Prepare(TestPosition("key")));
  ExpectAll(engine.get());
}

TEST_F(CompressionTest, AScanKnowsAStringsSizeAndOutline) {
  StoreString(OpenStore().get(), "key", Prose(5000));
  int visits = 0;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    EXPECT_LT(met.stored_image().size(), 2000U);
    EXPECT_EQ(met.ByteSize(), expected_[position].size());
    EXPECT_EQ(VersionHash(position, *met.Outline()), met.Head()->version_hash);
    return ++visits > 0;
  };
  EXPECT_TRUE(OpenStore()->Scan({}, kLastPosition, visit));
  EXPECT_EQ(visits, 1);
}

TEST_F(CompressionTest, ShrinkingCompressesOldRecordsAndPages) {
  auto engine = OpenStore(false);
  for (int i = 0; i < 8000; ++i) StoreString(engine.get(), std::to_string(i), Prose(1000));
  StoreHash(engine.get(), "paged", 1000);
  engine.reset();
  EXPECT_EQ(CountCompressed("pages"), 0U);
  engine = OpenStore();
  for (int i = 100; i < 8000; ++i) {
    engine->Drop(TestPosition(std::to_string(i)));
    expected_.erase(TestPosition(std::to_string(i)));
  }
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().shrinks > 0; }));
  engine.reset();
  EXPECT_GE(CountCompressed("data"), 100U);
  EXPECT_GT(CountCompressed("pages"), 50U);
  ExpectAll(OpenStore().get());
}

TEST_F(CompressionTest, ADamagedRecordIsReported) {
  for (const bool is_hash : {false, true}) {
    is_hash ? StoreHash(OpenStore().get(), "key", 10)
            : StoreString(OpenStore().get(), "key", Prose(1000));
    ASSERT_EQ(CountCompressed("data"), 1U);
    DamageLastByteOf(FirstValueOf("data"));
    const auto engine = OpenStore();
    EXPECT_TRUE((*engine->Get(TestPosition("key")))->damaged);
    EXPECT_TRUE(engine->Scan({}, kLastPosition, [](const Position&, ScannedRecord& met) {
      EXPECT_EQ(met.Image().error().code, ErrorCode::kDamaged);
      return true;
    }));
    engine->Drop(TestPosition("key"));
    CheckSums(*engine, {});
  }
}

TEST_F(CompressionTest, ADamagedPageIsReported) {
  StoreHash(OpenStore().get(), "paged", 1000);
  ASSERT_TRUE(Compressor::IsFrame(FirstValueOf("pages")));
  DamageLastByteOf(FirstValueOf("pages"));
  const auto engine = OpenStore();
  ASSERT_TRUE((*engine->Peek(TestPosition("paged")))->is_open);
  PageFile* const file = FileOf(*engine->FindOpen(TestPosition("paged")));
  file->CheckSome(0);
  EXPECT_TRUE(file->has_lost_page());
}

TEST_F(CompressionTest, ACollectionWithItsTimesIsReplacedWithoutAnExpansion) {
  first_time_ = uint64_t{7'000'000} << 16;
  for (int round = 0; round < 2; ++round) {
    auto engine = OpenStore();
    StoreHash(engine.get(), "small", 10);
    engine.reset();
    const std::string stored = FirstValueOf("data");
    ASSERT_TRUE(IsCompressed(stored));
    std::string room;
    const ReplacedRecord record(stored, &room);
    EXPECT_TRUE(room.empty());
    EXPECT_EQ(record.due(), DueOf(expected_.begin()->second));
    EXPECT_NE(record.due()[DueKind::kFields], kNotDue);
    EXPECT_EQ(record.written_s(), 7000);
    ExpectAll(OpenStore().get());
  }
}

TEST_F(CompressionTest, NoChangedByteOfARecordGoesUnnoticed) {
  const std::string stored(CompressRecord(TestRecord("key", 1, Prose(1000))));
  ASSERT_TRUE(IsCompressed(stored));
  EXPECT_EQ(PartWithin(stored, Reach::kOutline), stored) << "readers fetch all of a cold one";
  std::string image;
  for (size_t at = 0; at < stored.size(); ++at) {
    std::string damaged = stored;
    damaged[at] ^= 0x40;
    EXPECT_FALSE(ExpandRecord(damaged, &image)) << at;
    EXPECT_FALSE(ExpandRecord(stored.substr(0, at), &image)) << at;
  }
}

// The checksums hold, so only the bound refuses these.
TEST_F(CompressionTest, NothingExpandsPastTheBound) {
  const std::string frame(Compressor().Compress(std::string(10 << 20, 'x')));
  std::string room;
  EXPECT_FALSE(ExpandPage(frame, &room));
  for (const uint64_t claimed : {1000, 10 << 20}) {
    std::string object;
    PutVarint(&object, claimed);
    PutVarint(&object, 0);
    std::string stored;
    AppendRecordOfBytes({}, kRecordIsCompressed, "", object + frame, &stored);
    EXPECT_FALSE(ExpandRecord(stored, &room));
    EXPECT_LE(PlainBytesOf(stored), kLargeObjectBytes);
  }
  EXPECT_LE(room.capacity(), kMostCompressedBytes);
}

class ChangingRecordsTest : public CompressionTest {
 protected:
  void SetUp() override {
    if (!IsRoomy(directory_.path())) GTEST_SKIP() << "the disk is too full";
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    first_time_ = static_cast<uint64_t>(now / std::chrono::milliseconds(1)) << 16;
  }
  // Writes so many strings, a small hash and a paged one. Their checkpoint is not that of the stop.
  void WriteAll(int strings) {
    const auto engine = OpenStore();
    for (int i = 0; i < strings; ++i) StoreString(engine.get(), std::to_string(i), Prose(10'000));
    StoreHash(engine.get(), "small", 3);
    StoreHash(engine.get(), "paged", 200);
    EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().checkpoints >= 2; }));
    ExpectAll(engine.get());
  }
};

TEST_F(ChangingRecordsTest, StayPlainUntilTheyHaveRested) {
  WriteAll(10);
  EXPECT_EQ(CountCompressed("data"), 11U);
  const uint64_t rows = TreeReader::Open(TreePath()).value()->Count("meta").value();
  WriteAll(4);
  EXPECT_EQ(CountCompressed("data"), 6U);
  EXPECT_GT(TreeReader::Open(TreePath()).value()->Count("meta").value(), rows + 20) << "pages";
  rest_time_ = std::chrono::seconds(1);
  std::this_thread::sleep_for(rest_time_);
  ASSERT_TRUE(OpenStore()->Close());  // each start has a checkpoint and its clean-up
  EXPECT_EQ(CountCompressed("data"), 11U);
  EXPECT_GE(CountCompressed("pages"), 15U);
  EXPECT_EQ(TreeReader::Open(TreePath()).value()->Count("meta").value(), rows);
  ExpectAll(OpenStore().get());
}

TEST_F(ChangingRecordsTest, TakeOnlyASmallPartOfTheFile) {
  for (int round = 0; round < 2; ++round) WriteAll(1000);
  EXPECT_NEAR(static_cast<double>(CountCompressed("data")), 1000 - (8 << 20) / 10'100.0, 20);
}

TEST_F(ChangingRecordsTest, NeedARecentChange) {
  first_time_ -= uint64_t{3'700'000} << 16;
  for (int round = 0; round < 2; ++round) WriteAll(10);
  EXPECT_EQ(CountCompressed("data"), 11U);
}

}  // namespace
}  // namespace cartwheel
