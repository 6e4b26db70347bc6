// The index of due times must say what the records say: in both engines, in every layer, and after
// a release without the index has written.
#include "storage/due.h"

#include <gtest/gtest.h>
#include <lmdb.h>

#include <atomic>
#include <deque>
#include <filesystem>
#include <string>
#include <utility>

#include "base/random.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"
#include "tests/unit/storage/random_objects.h"

namespace cartwheel {
namespace {

std::string ExpiringRecord(const std::string& key, uint64_t version, int64_t expires_at_ms) {
  Sibling sibling;
  sibling.dot = {{1, 1}, version};
  sibling.time = version << 16;
  sibling.operation = version;
  sibling.expires_at_ms = expires_at_ms;
  sibling.bytes = "value";
  return EncodeRecord(TestPosition(key), 0, key, DeltaOf({}, std::move(sibling)), 0);
}

// Puts a value with or without an expiry, or a tombstone, or drops the key.
void ChangeSomeKey(StorageEngine* engine, Random* random, uint64_t version) {
  const std::string key = "key" + std::to_string(random->Below(300));
  const Position at = TestPosition(key);
  const auto expires_at_ms = static_cast<int64_t>(random->Below(4) * random->Below(3000));
  switch (random->Below(5)) {
    case 0: engine->Drop(at); break;
    case 1: engine->Put(at, TestRecord(key, version, "", 0, Kind::kTombstone)); break;
    case 2: engine->Put(HintPosition(7, at), ExpiringRecord(key, version, 500)); break;
    default: engine->Put(at, ExpiringRecord(key, version, expires_at_ms));
  }
}

bool IndexAndCountsMatch(const StorageEngine& engine) {
  uint64_t expiring = 0;
  for (const auto& [position, image] : AllRecords(engine)) {
    if (!IsHint(position) && DueOf(image)[DueKind::kExpiry] != kNotDue) ++expiring;
  }
  return IndexMatches(engine) && engine.CountKeys(0, 0, kSlotCount - 1).expiring == expiring;
}

TEST(DueTimes, FollowExpiriesAndTombstones) {
  EXPECT_FALSE(DueOf(ExpiringRecord("k", 1, 0)).any());
  EXPECT_EQ(DueOf(ExpiringRecord("k", 1, 1234))[DueKind::kExpiry], 1300);
  EXPECT_EQ(DueOf(ExpiringRecord("k", 1, 1234))[DueKind::kReaping], kNotDue);
  EXPECT_FALSE(DueOf(ExpiringRecord("k", 1, INT64_MAX)).any());
  EXPECT_EQ(DueOf(TestRecord("k", 777, "", 0, Kind::kTombstone))[DueKind::kReaping], 800);
  EXPECT_FALSE(DueOf("no record").any());
}

TEST(DueTimes, OfARecordAreThoseOfItsObject) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    History history(seed);
    for (Object& object : history.Objects(100)) {
      for (Sibling& sibling : object.siblings) {
        sibling.expires_at_ms = static_cast<int64_t>(sibling.operation % 3 * 1000);
      }
      EXPECT_EQ(DueOf(EncodeRecord(TestPosition("k"), 0, "k", object, 0)), DueOf(object)) << seed;
    }
  }
}

TEST(DueIndex, OfTheMemoryEngineFollowsEveryChange) {
  MemoryEngine engine;
  Random random(1);
  for (uint64_t version = 1; version <= 3000; ++version) {
    ChangeSomeKey(&engine, &random, version);
    ASSERT_TRUE(version % 100 != 0 || IndexAndCountsMatch(engine)) << version;
  }
}

class DueTableTest : public LmdbEngineTest {
 protected:
  // Changes the record as a release would that does not know the index.
  void WriteBehindItsBack(const std::string& key, const std::string& image) {
    const std::string path = directory_.path() + "/" + kTreeName;
    MDB_env* env = nullptr;
    MDB_txn* txn = nullptr;
    MDB_dbi data = 0;
    PositionKey position(TestPosition(key));
    MDB_val at = position.value();
    MDB_val value = ValueOf(image);
    ASSERT_TRUE(mdb_env_create(&env) == 0 && mdb_env_set_maxdbs(env, 4) == 0 &&
                mdb_env_open(env, path.c_str(), MDB_NOSUBDIR | MDB_NOLOCK, 0600) == 0 &&
                mdb_txn_begin(env, nullptr, 0, &txn) == 0 &&
                mdb_dbi_open(txn, "data", 0, &data) == 0 &&
                mdb_put(txn, data, &at, &value, 0) == 0 && mdb_txn_commit(txn) == 0);
    mdb_env_close(env);
  }
};

TEST_F(DueTableTest, FollowsEveryChangeThroughCheckpointsAndRestarts) {
  Random random(2);
  uint64_t version = 0;
  for (int start = 0; start < 5; ++start) {
    LmdbOptions options = Options();
    options.buffer_bytes = 16 << 10;
    options.buffer_growth = 1;
    options.checkpoint_records = 24;
    const auto engine = Open(options);
    for (int turn = 0; turn < 100; ++turn) {
      ASSERT_TRUE(IndexAndCountsMatch(*engine)) << version;
      for (int i = 0; i < 20; ++i) ChangeSomeKey(engine.get(), &random, ++version);
      ASSERT_TRUE(IndexAndCountsMatch(*engine)) << version;
      ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
    }
  }
}

TEST_F(DueTableTest, IsRightAfterACrashAtAnyPointOfACheckpoint) {
  const auto store_all = [](StorageEngine* engine, uint64_t version) {
    for (int i = 0; i < 5000; ++i) {
      const std::string key = "key" + std::to_string(i);
      engine->Put(TestPosition(key),
                  ExpiringRecord(key, version, static_cast<int64_t>(1000 * version) + i));
    }
  };
  store_all(Open(Options()).get(), 1);
  std::deque<ScratchDirectory> crashes;
  std::atomic<bool> copies = false;
  LmdbOptions options = Options();
  options.segment_bytes = 4 << 20;
  options.checkpoint_records = 700;
  options.before_commit = [&] {
    if (copies) std::filesystem::copy(directory_.path(), crashes.emplace_back().path());
  };
  auto engine = Open(options);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().checkpoints > 0; }));
  store_all(engine.get(), 2);
  ASSERT_TRUE(waker_.FlushUntilStored(engine.get()));
  copies = true;
  engine.reset();
  EXPECT_GE(crashes.size(), 10U);
  for (const ScratchDirectory& crash : crashes) {
    LmdbOptions again = Options();
    again.dir = crash.path();
    for (int start = 0; start < 2; ++start) EXPECT_TRUE(IndexAndCountsMatch(*Open(again)));
  }
}

TEST_F(DueTableTest, IsBuiltAnewAfterAnotherReleaseHasWritten) {
  auto engine = Open(Options());
  for (int i = 0; i < 10'000; ++i) {
    const std::string key = "key" + std::to_string(i);
    engine->Put(TestPosition(key), ExpiringRecord(key, 1, 5000 + i));
  }
  engine->NoteSweptFlushes(42);
  ASSERT_TRUE(engine->Close());
  engine.reset();
  engine = Open(Options());
  EXPECT_TRUE(IndexAndCountsMatch(*engine)) << "it is kept";
  EXPECT_EQ(engine->swept_flushes(), 42U);
  engine.reset();

  WriteBehindItsBack("key1", ExpiringRecord("key1", 1, 100));
  engine = Open(Options());
  EXPECT_EQ(engine->swept_flushes(), 0U);
  engine->new_due() = {};
  Random random(3);
  for (uint64_t version = 2; version < 50; ++version) ChangeSomeKey(engine.get(), &random, version);
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return IndexAndCountsMatch(*engine); }));
}

TEST_F(DueTableTest, CountsEachWriteOnceWhileItIsBuiltAnew) {
  auto engine = Open(Options());
  for (int i = 0; i < 40'000; ++i) {
    const std::string key = "key" + std::to_string(i);
    engine->Put(TestPosition(key), ExpiringRecord(key, 1, int64_t{i % 4} * 1000));
  }
  engine.reset();
  WriteBehindItsBack("key1", ExpiringRecord("key1", 1, 0));
  LmdbOptions options = Options();
  options.buffer_bytes = 16 << 10;
  options.buffer_growth = 1;
  engine = Open(options);
  Random random(4);
  for (uint64_t version = 2; version < 2000; ++version) {
    ChangeSomeKey(engine.get(), &random, version);
    ASSERT_TRUE(version % 100 != 0 || waker_.FlushUntilStored(engine.get()));
  }
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return IndexAndCountsMatch(*engine); }));
  engine.reset();
  EXPECT_TRUE(IndexAndCountsMatch(*Open(options)));
}

TEST_F(DueTableTest, AThreadReadsAheadWhatIsNotInTheBuffers) {
  auto engine = Open(Options());
  Put(engine.get(), 1, 1);
  const Position at = TestPosition("key1");
  EXPECT_EQ(engine->ReadAhead({{at, at}}, ReadFor::kBackground), 0U);
  engine.reset();
  engine = Open(Options());
  const uint64_t ticket =
      engine->ReadAhead({{at, at}, {{}, kLastPosition, 100}}, ReadFor::kBackground);
  ASSERT_NE(ticket, 0U);
  EXPECT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->HasRead(ticket); }));
}

}  // namespace
}  // namespace cartwheel
