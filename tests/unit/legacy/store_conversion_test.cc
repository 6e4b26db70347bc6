// redis-tests/upgrades/ converts real directories, and kills the conversion at each of its steps.
#include "legacy/conversion/store_conversion.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <lmdb.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "cluster/ring/cluster_state.h"
#include "storage/lmdb/lmdb_engine.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "tests/unit/legacy/first_writer.h"
#include "tests/unit/storage/engine_harness.h"

namespace cartwheel::legacy {
namespace {

using Images = std::map<Position, std::string>;
using Values = std::map<std::string, std::string>;

Position PlaceOf(std::string_view key, uint32_t db = 0) { return PositionOf(db, key, {}); }

Images ImagesOf(const Values& values, uint32_t db = 0) {
  Images images;
  for (const auto& [key, value] : values) {
    images[PlaceOf(key, db)] = value == "dropped" ? "" : FirstRecordOf(db, key, FirstValue(value));
  }
  return images;
}

Values ManyValues(size_t count, size_t bytes) {
  Values values;
  for (size_t i = 0; i < count; ++i) values["key" + std::to_string(i)].resize(bytes, 'v');
  return values;
}

class StoreConversionTest : public testing::Test {
 protected:
  StoreConversionTest() {
    options_.directory = directory_.path();
    options_.has_first_control = true;
    options_.log = [this](LogLevel, std::string_view line) { log_.append(line).append("\n"); };
    LastRun closed;
    closed.closed = true;
    EXPECT_TRUE(WriteLastRun(PosixFileSystem(), directory_.path(), closed));
  }

  std::string PathOf(std::string_view name) const { return directory_.path() + "/" += name; }

  void WriteTree(const Images& images, uint64_t format = kFirstTreeFormat) const {
    std::filesystem::remove(PathOf(kTreeName));
    MDB_env* env = nullptr;
    MDB_txn* txn = nullptr;
    mdb_env_create(&env);
    mdb_env_set_maxdbs(env, 4);
    mdb_env_set_mapsize(env, 1 << 30);
    ASSERT_EQ(mdb_env_open(env, PathOf(kTreeName).c_str(), MDB_NOSUBDIR | MDB_NOLOCK, 0600), 0);
    mdb_txn_begin(env, nullptr, 0, &txn);
    const auto put = [txn](const char* name, MDB_val key, std::string_view bytes) {
      MDB_dbi table = 0;
      MDB_val value = ValueOf(bytes);
      mdb_dbi_open(txn, name, MDB_CREATE, &table);
      EXPECT_EQ(mdb_put(txn, table, &key, &value, 0), 0);
    };
    std::string number;
    PutFixed64(&number, format);
    put("meta", ValueOf("format"), number);
    for (const auto& [place, image] : images) {
      put(IsHint(place) ? "hints" : "data", PositionKey(place).value(), image);
    }
    EXPECT_EQ(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
  }

  // Each record says that the one before it was synced.
  void WriteLog(const Images& images) const {
    constexpr uint64_t kSalt = 3;
    std::string segment = EncodeSegmentHeader({1, kSalt});
    uint64_t synced = 0;
    for (const auto& [place, image] : images) {
      AppendLogHead({synced + 1, synced, place, image}, kSalt, &segment);
      segment += image;
      ++synced;
    }
    std::ofstream(PathOf(SegmentName(1))) << segment;
  }

  Values Files() const {
    Values files;
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path())) {
      std::ostringstream bytes;
      bytes << std::ifstream(entry.path()).rdbuf();
      files[entry.path().filename()] = bytes.str();
    }
    return files;
  }

  void Replace(const std::string& name, std::string_view bytes, std::string_view by) const {
    std::string contents = Files().at(name);
    std::ofstream(PathOf(name)) << contents.replace(contents.find(bytes), by.size(), by);
  }

  // Returns the bytes that the plan asked for.
  uint64_t Convert() {
    auto conversion = StoreConversion::Plan(options_);
    const auto done = conversion.and_then([](auto& planned) { return planned.value().Run(); });
    EXPECT_TRUE(done) << done.error().message;
    return done ? (*conversion)->needed_bytes() : 0;
  }

  void ExpectRefusal(std::initializer_list<std::string_view> words) const {
    const Values before = Files();
    const auto conversion = StoreConversion::Plan(options_);
    ASSERT_FALSE(conversion);
    for (const std::string_view word : words) {
      EXPECT_NE(conversion.error().message.find(word), std::string::npos)
          << conversion.error().message;
    }
    EXPECT_TRUE(Files() == before);
  }

  // Opens today's engine. The key of a hint begins with "hint ".
  Values Converted() {
    LmdbOptions lmdb;
    lmdb.dir = directory_.path();
    lmdb.segment_bytes = lmdb.reserve_bytes = 64 << 10;
    const auto engine = LmdbEngine::Open(lmdb).value();
    EXPECT_EQ(engine->replay().replayed, 0U);
    may_have_lost_ = engine->may_have_lost();
    Values values;
    uint64_t sum = 0;
    const auto note = [&](const Position& place, ScannedRecord& met) {
      const RecordView record = met.Whole().value();
      const Object object = DecodeObject(record.object).value();
      EXPECT_EQ(record.version_hash, VersionHash(PlaceOf(record.key, record.db), object));
      sum += IsHint(place) ? 0 : record.version_hash;
      values[(IsHint(place) ? "hint " : "") + std::string(record.key)] = object.siblings[0].bytes;
      return true;
    };
    EXPECT_TRUE(engine->Scan({}, kLastPosition, note));
    EXPECT_TRUE(engine->Scan({kSlotCount, 0, 0}, {kEngineSlots - 1, UINT64_MAX, UINT64_MAX}, note));
    EXPECT_EQ(engine->SumOfLeaves(0, kLeafCount), sum);
    return values;
  }

  ScratchDirectory directory_;
  StoreConversionOptions options_;
  std::string log_;
  std::string may_have_lost_;
};

TEST_F(StoreConversionTest, TheLogReplacesTheTreeAndHintsAreKept) {
  const std::string large(3 << 20, 'x');
  Images tree = ImagesOf({{"a", "old"}, {"b", "old"}, {"c", "old"}, {"large", large}});
  tree[HintPosition(8, PlaceOf("a"))] = FirstRecordOf(0, "a", FirstValue("in the tree"));
  WriteTree(tree);
  Images log = ImagesOf({{"b", "new"}, {"c", "dropped"}, {"d", "new"}, {"e", "dropped"}});
  log[HintPosition(8, PlaceOf("d"))] = FirstRecordOf(0, "d", FirstValue("in the log"));
  WriteLog(log);
  Convert();
  EXPECT_FALSE(StoreConversion::Plan(options_).value()) << "nothing is left to do";
  const Values expected{{"a", "old"},
                        {"b", "new"},
                        {"d", "new"},
                        {"large", large},
                        {"hint a", "in the tree"},
                        {"hint d", "in the log"}};
  EXPECT_TRUE(Converted() == expected);
  EXPECT_EQ(may_have_lost_, "");
  EXPECT_FALSE(Files().contains(SegmentName(1)));
}

TEST_F(StoreConversionTest, ThePlannedRoomIsEnoughAndNotFarTooMuch) {
  for (const size_t bytes : {1, 900, 1300, 1900, 2000, 4100, 70'000}) {
    WriteTree(ImagesOf(ManyValues(std::min<size_t>(20'000, (9 << 20) / bytes), bytes)));
    const uint64_t planned = Convert();
    const uint64_t taken = std::filesystem::file_size(PathOf(kTreeName));
    EXPECT_LE(taken, planned) << bytes;
    EXPECT_LE(planned, taken + taken / 20 + (4 << 20)) << bytes;
  }
}

TEST_F(StoreConversionTest, WithoutRoomItNamesTheMissingBytes) {
  WriteTree(ImagesOf({{"a", "v"}}));
  const uint64_t needed = StoreConversion::Plan(options_).value().value().needed_bytes();
  options_.free_bytes = [needed](const std::string&) { return needed - 1234; };
  ExpectRefusal({": 1234 bytes are missing", "make room"});
  // The file of a killed conversion makes room.
  std::ofstream(PathOf("tree.mdb.new")) << std::string(1234, 'x');
  Convert();
  EXPECT_EQ(Converted(), (Values{{"a", "v"}}));
}

TEST_F(StoreConversionTest, ALongConversionLogsItsProgress) {
  WriteTree(ImagesOf(ManyValues(3, 1)));
  options_.progress_interval = {};
  Convert();
  EXPECT_NE(log_.find("checking record 2 of at most 3"), std::string::npos) << log_;
  EXPECT_NE(log_.find("writing record 3 of at most 3"), std::string::npos) << log_;
}

TEST_F(StoreConversionTest, OnlyRecoverLeavesOutADamagedRecord) {
  Images tree = ImagesOf({{"a", "good"}, {"b", "rotten"}, {"c", "replaced"}});
  tree[PlaceOf("elsewhere")] = FirstRecordOf(0, "d", FirstValue("misplaced"));
  WriteTree(tree);
  WriteLog(ImagesOf({{"c", "new"}}));
  Replace(kTreeName, "rotten", "R");
  Replace(kTreeName, "replaced", "R");
  ExpectRefusal({"2 of its records are damaged", "--recover"});
  options_.recover = true;
  Convert();
  EXPECT_NE(log_.find("2 damaged records left out"), std::string::npos) << log_;
  EXPECT_EQ(Converted(), (Values{{"a", "good"}, {"c", "new"}}));
  EXPECT_NE(may_have_lost_, "");
}

TEST_F(StoreConversionTest, OnlyRecoverSkipsDamageInTheLog) {
  WriteTree({});
  const Images log = ImagesOf({{"a", "value"}, {"b", "value"}});
  WriteLog(log);
  Replace(SegmentName(1), "value", "V");
  ExpectRefusal({"damaged record 1", "--recover"});
  options_.recover = true;
  Convert();
  EXPECT_EQ(Converted().size(), 1U);
  EXPECT_NE(may_have_lost_, "");
}

TEST_F(StoreConversionTest, TheEngineHearsOfATornTail) {
  WriteTree({});
  WriteLog(ImagesOf({{"a", "value"}}));
  Replace(SegmentName(1), "value", "V");
  Convert();
  EXPECT_EQ(Converted(), Values());
  EXPECT_NE(may_have_lost_, "");
}

TEST_F(StoreConversionTest, ALogWithoutItsTreeIsConverted) {
  WriteLog(ImagesOf({{"a", "v"}}));
  Convert();
  EXPECT_EQ(Converted(), (Values{{"a", "v"}}));
  EXPECT_NE(may_have_lost_, "");
}

TEST_F(StoreConversionTest, NoDamagedPageLosesRecordsSilently) {
  constexpr size_t kPageBytes = 4096;
  const Values values = ManyValues(200, 50);
  WriteTree(ImagesOf(values));
  const std::string good = Files().at(kTreeName);
  for (size_t page = 2; page < good.size() / kPageBytes; ++page) {
    for (const char fill : {'\0', '\x55'}) {
      std::string bad = good;
      std::ofstream(PathOf(kTreeName))
          << bad.replace(page * kPageBytes, kPageBytes, kPageBytes, fill);
      EXPECT_FALSE(StoreConversion::Plan(options_)) << page;
    }
  }
}

TEST_F(StoreConversionTest, KeysDoNotBecomeScripts) {
  Images tree = ImagesOf({{"a", "v"}}, kScriptsDb - 1);
  tree.merge(ImagesOf({{"b", "v"}}, kScriptsDb));
  WriteTree(tree);
  ExpectRefusal({"1 keys in the databases 65534 and 65535", "MOVE"});
  options_.flushed_before[kAllDbs] = kWrittenAt + 1;
  Convert();
  EXPECT_EQ(Converted(), (Values{{"a", "v"}}));
}

TEST_F(StoreConversionTest, AStoreOfALaterReleaseIsRefused) {
  const auto later = [](std::string_view what, uint64_t known) {
    return fmt::format("has {0} {1}, this version of Cartwheel knows {0} {2}: start", what,
                       known + 1, known);
  };
  WriteTree({}, TreeFormat(kTreeLayout + 1));
  ExpectRefusal({later("layout", kTreeLayout)});
  WriteTree({}, TreeFormat(kTreeLayout) + (1 << 8));
  ExpectRefusal({later("record format", kRecordVersion)});
  WriteTree({}, TreeFormat(kTreeLayout));
  std::ofstream(PathOf(SegmentName(1))) << "CTWHLOG" << kLogFormat + 1;
  options_.recover = true;
  ExpectRefusal({later("log format", kLogFormat)});
}

TEST_F(StoreConversionTest, RecoverGetsPastADamagedFormatOfTheLog) {
  WriteTree({}, TreeFormat(kTreeLayout));
  WriteLog({});
  Replace(SegmentName(1), "CTWHLOG", "CTWHLOG9");
  ExpectRefusal({"log format 9", "--recover"});
  options_.recover = true;
  EXPECT_TRUE(StoreConversion::Plan(options_));
}

}  // namespace
}  // namespace cartwheel::legacy
