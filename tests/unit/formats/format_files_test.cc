// The files of a data directory: the tree, the log, the note of the last run, the control file.
#include <gtest/gtest.h>
#include <lmdb.h>

#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/coding.h"
#include "server/process/data_directory.h"
#include "storage/collection/paged_record.h"
#include "storage/collection/parts.h"
#include "storage/control_file.h"
#include "storage/lmdb/lmdb_engine.h"
#include "storage/lmdb/log/logged_changes.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"
#include "tests/unit/storage/collection/chunked.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/engine_harness.h"

namespace cartwheel::frozen {
namespace {

constexpr uint64_t kMapBytes = 16 << 20;
constexpr uint64_t kSegmentBytes = 256 << 10;

// The records and hints that the engine has when it has opened the directory.
std::optional<RecordMap> RecordsIn(const std::string& directory) {
  LmdbOptions options;
  options.dir = directory;
  options.segment_bytes = kSegmentBytes;
  options.reserve_bytes = 64 << 10;
  const auto engine = LmdbEngine::Open(std::move(options));
  EXPECT_TRUE(engine) << engine.error().message;
  if (!engine) return std::nullopt;
  RecordMap found = AllRecords(**engine);
  CheckSums(**engine, found);
  const auto add = [&found](const Position& position, ScannedRecord& met) {
    return found.emplace(position, met.stored_image()).second;
  };
  if (!(*engine)->Scan(HintPosition(0, {}), HintPosition(UINT64_MAX, kLastPosition), add))
    return std::nullopt;
  return found;
}

bool OpensWith(const std::string& directory, const RecordMap& expected) {
  return RecordsIn(directory) == expected;
}

// --- the tree ---

// Reads and writes an LMDB file without Tree. The sample has the rows, and not LMDB's pages.
//   tables := { name:bytes rows:bytes }
//   rows   := { key:bytes value:bytes }
class RawTree {
 public:
  explicit RawTree(const std::string& path) {
    CHECK(mdb_env_create(&env_) == 0 && mdb_env_set_maxdbs(env_, 16) == 0);
    CHECK(mdb_env_set_mapsize(env_, kMapBytes) == 0);
    CHECK(mdb_env_open(env_, path.c_str(), MDB_NOSUBDIR, 0600) == 0);
    CHECK(mdb_txn_begin(env_, nullptr, 0, &txn_) == 0);
  }
  RawTree(const RawTree&) = delete;
  RawTree& operator=(const RawTree&) = delete;
  ~RawTree() {
    EXPECT_EQ(mdb_txn_commit(txn_), 0);
    mdb_env_close(env_);
  }

  // The derived table has a sample of its own.
  std::string Tables(bool derived) {
    std::string tables;
    const std::string names = Rows(nullptr);
    for (Reader in(names); !in.done(); in.Bytes()) {
      const std::string name(in.Bytes());
      if ((name == "due") != derived) continue;
      const std::string rows = Rows(name.c_str());
      // A release without pages ignores their tables. They stay empty at its level.
      if (rows.empty() && (name == PageTable::kName || name == PageTable::kLooseName)) continue;
      PutBytes(&tables, name);
      PutBytes(&tables, rows);
    }
    return tables;
  }

  void SetTables(std::string_view tables) {
    for (Reader in(tables); in.ok() && !in.done();) {
      const MDB_dbi table = Open(std::string(in.Bytes()).c_str());
      for (Reader rows(in.Bytes()); !rows.done();) {
        MDB_val key = ValueOf(rows.Bytes());
        MDB_val value = ValueOf(rows.Bytes());
        CHECK(mdb_put(txn_, table, &key, &value, 0) == 0);
      }
    }
  }

 private:
  MDB_dbi Open(const char* name) {
    MDB_dbi table = 0;
    CHECK(mdb_dbi_open(txn_, name, MDB_CREATE, &table) == 0);
    return table;
  }

  std::string Rows(const char* name) {
    MDB_cursor* cursor = nullptr;
    CHECK(mdb_cursor_open(txn_, Open(name), &cursor) == 0);
    std::string rows;
    MDB_val key;
    MDB_val value;
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
      PutBytes(&rows, ViewOf(key));
      PutBytes(&rows, ViewOf(value));
    }
    mdb_cursor_close(cursor);
    return rows;
  }

  MDB_env* env_ = nullptr;
  MDB_txn* txn_ = nullptr;
};

RecordMap RecordsAndHints() {
  RecordMap records;
  for (const char* key : {"a", "b", "{a}c"}) {
    for (const uint32_t db : {0, 1}) records[PlaceOf(db, key)] = RecordOf(db, key, StringOf(key));
  }
  const Object deleted = After({{"sadd", "k", "a"}, {"srem", "k", "a"}}).object;
  records[PlaceOf(1, "deleted")] = RecordOf(1, "deleted", deleted);
  for (const NodeId node : {kNodeB, kNodeC}) {
    records[HintPosition(node, PlaceOf(0, "hinted"))] = RecordOf(0, "hinted", StringOf("hint"));
  }
  return records;
}

std::string TablesAfterCheckpoint(const RecordMap& records, const LeafChanges& leaves,
                                  const LogMark& mark, bool derived = false) {
  const ScratchDirectory directory;
  const std::string path = directory.path() + "/tree.mdb";
  ObjectBuffer buffer;
  for (const auto& [position, image] : records) buffer.Copy(position, image, 1, false);
  {
    const auto tree = Tree::Open(path, kMapBytes);
    EXPECT_TRUE(tree && (*tree)->WriteBatch({buffer.InOrder(), &leaves, mark}, {}));
  }
  return RawTree(path).Tables(derived);
}

std::string WithTodaysLayout(std::string_view tables) {
  const std::string format = std::string(kTreeFormatKey) + '\x08';
  std::string bytes(tables);
  bytes.at(bytes.find(format) + format.size()) = kTreeLayout;
  return bytes;
}

TEST(FormatOfTree, StaysAsFrozen) {
  const RecordMap records = RecordsAndHints();
  const Position fine = PlaceOf(1, "a");
  const LogMark mark = {.sequence = 1234, .segment = 56};
  const auto reads = [&](const std::string& tables) {
    const ScratchDirectory directory;
    const std::string path = directory.path() + "/tree.mdb";
    RawTree(path).SetTables(tables);
    {
      const auto tree = Tree::Open(path, kMapBytes);
      LeafTable leaves;
      if (!tree || !(*tree)->LoadLeaves(&leaves)) return false;
      const LogMark found = (*tree)->LoadMark().value_or(LogMark());
      if (found.sequence != mark.sequence || found.segment != mark.segment) return false;
      const auto sum = leaves.SumOfFine(fine.slot, fine.fine_leaf(), fine.fine_leaf() + 1);
      if (sum != HeadOf(records.at(fine)).version_hash) return false;
    }
    return OpensWith(directory.path(), records);
  };
  Samples(0, "tree").CheckOld(
      "tables", TablesAfterCheckpoint(records, {.recounted = {}, .fine_slots = {fine.slot}}, mark),
      WithTodaysLayout, reads);
}

// Release 0.1.0 must refuse the store before it replays the log.
TEST(FormatOfTree, GetsTodaysLayoutWhenTheEngineOpensIt) {
  Samples(1, "layout").CheckReads("empty", [](const std::string& tables) {
    const ScratchDirectory directory;
    const std::string path = directory.path() + "/tree.mdb";
    const auto layout = [&path] { return Tree::Open(path, kMapBytes).value()->layout(); };
    RawTree(path).SetTables(tables);
    return layout() == 3 && OpensWith(directory.path(), {}) && layout() == kTreeLayout;
  });
}

Object TwoValues() {
  Object object;
  PutInto(&object, {}, {.dot = {kActorA, 1}, .time = kTime, .operation = 1, .bytes = "a"});
  PutInto(&object, {}, {.dot = {kActorA, 2}, .time = kTime, .operation = 2, .bytes = "b"});
  return object;
}

// A change needs a new kDueFormat, which makes older tables begin anew. So none has to read.
TEST(FormatOfDueTable, StaysAsFrozen) {
  RecordMap records = RecordsAndHints();
  records[PlaceOf(0, "expires")] =
      RecordOf(0, "expires", After({{"set", "k", "v", "px", "5000"}}).object);
  // The same entries must get another seal, or a node would trust a table without conflicts.
  Samples(1, "tree").CheckReads("due.2", [&records](const std::string& earlier) {
    const std::string today = TablesAfterCheckpoint(records, {}, {}, true);
    return earlier.size() == today.size() && earlier != today;
  });
  records[PlaceOf(0, "conflict")] = RecordOf(0, "conflict", TwoValues());
  Samples(4, "tree").Check("due.3", TablesAfterCheckpoint(records, {}, {}, true));
}

// --- large collections ---

// A sorted set with two levels of shelves.
OpenRecord LargeCollection() {
  Random random(1);
  OpenRecord record{.mark = 1, .key = "large", .object = {}};
  ChangeScores(kNodeA, 25, 100, &random, &record.object);
  record.object.elements->Reshape(kTinyBlocks);
  record.version_hash = VersionHash(PlaceOf(0, record.key), record.object);
  record.object.elements->OrderByScore(nullptr);
  return record;
}

TEST(FormatOfPages, StaysAsFrozen) {
  const Position position = PlaceOf(0, "large");
  const ScratchDirectory directory;
  const std::string path = directory.path() + "/tree.mdb";
  {
    OpenRecord record = LargeCollection();
    ASSERT_TRUE(
        PageIfLarge(std::make_shared<PageCache>(nullptr, kTinyBlocks), position, 0, &record));
    uint64_t next_page = 300;
    PagesByPosition changes;
    ObjectBuffer buffer;
    buffer.Copy(position, SavePaged(&record, &next_page, &changes[position]), 1, false);
    std::vector<Tree::NewPage> pages;
    for (const auto& page : changes[position].pages) pages.push_back({position, &page});
    const LeafChanges leaves;
    const auto tree = Tree::Open(path, kMapBytes).value();
    ASSERT_TRUE(tree->WritePages(pages, next_page, {}, {}));
    ASSERT_TRUE(tree->WriteBatch(
        {.entries = buffer.InOrder(), .leaves = &leaves, .mark = LogMark(), .pages = &changes},
        {}));
  }
  const auto reads = [&](const std::string& tables) {
    const ScratchDirectory frozen;
    RawTree(frozen.path() + "/tree.mdb").SetTables(tables);
    return OpensWith(frozen.path(), {{position, LargeCollection().Encode()}});
  };
  Samples(1, "pages").CheckOld("tables", RawTree(path).Tables(false), WithTodaysLayout, reads);
}

// The order by deadline stands behind the fields.
TEST(FormatOfPages, OfAHashWithDeadlinesStaysAsFrozen) {
  OpenRecord record{.mark = 1, .key = "fields", .object = {}};
  Events events{.next = {kActorA, 1}, .time = kTime};
  Collection hash(ElementKind::kHash, {}, &record.object, &events);
  for (int i = 0; i < 12; ++i) hash.Put(std::to_string(i), "v", i % 2 * (kFarMs + i));
  const Position position = PlaceOf(0, record.key);
  const auto cache = std::make_shared<PageCache>(nullptr, kTinyBlocks);
  ASSERT_TRUE(PageIfLarge(cache, position, 0, &record));
  uint64_t next_page = 300;
  PageChanges changes;
  const std::string written = SavePaged(&record, &next_page, &changes);
  Samples(1, "paged_deadlines").Check("record", written, [&](const std::string& image) {
    const auto opened = OpenPaged(cache, position, image);
    return opened && opened->object.elements->FirstDeadline() == kFarMs + 1 &&
           opened->object.elements->FindDeadlines()->size() == 6 &&
           DueOf(image)[DueKind::kFields] == kFarMs + kDueStepMs;
  });
}

TEST(FormatOfParts, StaysAsFrozen) {
  const OpenRecord record = LargeCollection();
  Random random(2);
  Object own = record.object;
  ChangeScores(kNodeB, 2, 100, &random, &own);
  Samples samples(1, "parts");
  const std::string offer = PartGiver::EncodeOffer(record.version_hash, record.object);
  samples.Check("offer", offer);
  PartTaker taker(PartTaker::DecodeOffer(offer).value(), own, {});
  for (int step = 0; taker.Work() == PartTaker::State::kAsks; ++step) {
    PartGiver giver(*record.object.elements, taker.question(), {});
    ASSERT_TRUE(giver.Work());
    samples.Check("question." + std::to_string(step), taker.question());
    samples.Check("answer." + std::to_string(step), giver.answer());
    taker.TakeAnswer(giver.answer());
  }
  EXPECT_EQ(taker.TakeObject(), record.object);
}

TEST(FormatOfChunks, StaysAsFrozen) {
  const Position position = PlaceOf(0, "bits");
  OpenRecord old{.mark = 1, .key = "bits", .object = {}};
  EditString(1, {1500, "first"}, &old.object);
  old.version_hash = VersionHash(position, old.object);
  OpenRecord next = old;
  const Events events = EditString(1, {1982, "second"}, &next.object);
  next.version_hash = VersionHash(position, next.object);
  Samples samples(1, "chunks");
  samples.Check("record", old.Encode(), [&](const std::string& image) {
    return DecodeObject(ReadIntact(image).value().object).value() == old.object;
  });
  samples.Check("patch", EncodePatch(next.version_hash, events), [&](const std::string& patch) {
    Object object = old.object;
    return Patch::Decode(patch).value().Apply(&object) && object == next.object;
  });
  std::string change;
  ASSERT_TRUE(EncodeChange(old, next, SIZE_MAX, &change));
  samples.Check("change", change, [&](const std::string& frozen) {
    OpenRecord record = old;
    return ApplyChange(frozen, &record) && record.object == next.object;
  });
}

// --- the log ---

constexpr const char* kFirstSegment = "/log-0000000001";

std::optional<RecordMap> Replay(const std::string& segment) {
  const ScratchDirectory directory;
  SetContents(directory.path() + kFirstSegment, segment + std::string(4096, '\0'));
  return RecordsIn(directory.path());
}

// `write` fills a new log. Its replay must leave `expected`.
void CheckLog(Samples* samples, const std::string& name, const RecordMap& expected,
              const std::function<void(Log*)>& write) {
  const ScratchDirectory written;
  LogOptions options;
  options.files = PosixFileSystem();
  options.directory = written.path();
  options.segment_bytes = kSegmentBytes;
  options.salt = 0x5a175a175a175a17;
  const auto log = Log::Open(options, {}, [](const LogRecord&) { return Result<void>(); });
  ASSERT_TRUE(log) << log.error().message;
  write(log->get());
  ASSERT_TRUE((*log)->Write());
  // The number of zeros behind the records is no part of the format.
  const std::string used =
      ContentsOf(written.path() + kFirstSegment).substr(0, (*log)->segment_offset());
  samples->Check(name, used, [&](const std::string& bytes) { return Replay(bytes) == expected; });
}

TEST(FormatOfLog, StaysAsFrozen) {
  Samples samples(0, "log");
  const Position place = PlaceOf(0, "k");
  const std::string string = RecordOf(0, "k", StringOf("value"));
  CheckLog(&samples, "records_and_hints", RecordsAndHints(), [](Log* log) {
    for (const auto& [position, image] : RecordsAndHints()) log->Append(position, image);
  });
  CheckLog(&samples, "drop_after_sync", {{place, string}}, [&](Log* log) {
    log->Append(place, string);
    const uint64_t sequence = log->Append(PlaceOf(0, "gone"), RecordOf(0, "gone", StringOf("v")));
    EXPECT_TRUE(log->Write());
    log->NoteSynced(sequence);
    log->Append(PlaceOf(0, "gone"), {});
  });

  const std::string large = RecordOf(0, "k", StringOf(std::string(100'000, 'v')));
  CheckLog(&samples, "parts", {{place, large}}, [&](Log* log) {
    LargeWrites writes(0, 40'000);
    writes.Add(place, RecordDraft(Bytes(large)));
    while (!writes.empty()) writes.AppendPart(log);
  });

  const Copy hash = LargeHash();
  const auto open = [&place](const Object& object, uint64_t mark) {
    return OpenRecord{VersionHash(place, object), mark, 0, "k", object};
  };
  const OpenRecord before = open(hash.object, 0);
  const Copy changed =
      After({{"hset", "k", "3", "changed", "new", "v"}, {"hdel", "k", "30"}}, hash);
  const OpenRecord after = open(changed.object, kActorA.birth);
  // At level 0, a field that is overwritten moves to the end.
  Copy moved = After({{"hdel", "k", "3", "30"}, {"hset", "k", "3", "changed", "new", "v"}}, hash);
  samples.CheckReads("change", [&](const std::string& bytes) {
    const std::string image = Replay(bytes).value().at(place);
    Copy replayed{.object = DecodeObject(ReadIntact(image).value().object).value()};
    return replayed.Run({"hgetall", "k"}) == moved.Run({"hgetall", "k"});
  });
  Samples level5(5, "log");
  CheckLog(&level5, "change", {{place, after.Encode()}}, [&](Log* log) {
    std::string change;
    EXPECT_TRUE(EncodeLoggedChange(place, before, after, SIZE_MAX, &change));
    log->Append(place, before.Encode());
    log->Append(kChangePosition, change);
  });
}

TEST(FormatOfLog, HasGroups) {
  Samples samples(2, "log");
  CheckLog(&samples, "group", RecordsAndHints(), [](Log* log) {
    log->BeginGroup();
    for (const auto& [position, image] : RecordsAndHints()) log->Append(position, image);
  });
}

// --- small files ---

// The note of the last run has its own inode, which differs from run to run. So this file system
// keeps a single file in a string.
class OneFile final : public FileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode) override {
    EXPECT_EQ(path, "store/run");
    return std::make_unique<Handle>(&bytes);
  }
  Result<std::vector<std::string>> List(const std::string&) override {
    return std::vector<std::string>{"run"};
  }
  Result<void> Remove(const std::string&) override { return {}; }
  Result<void> SyncDirectory(const std::string&) override { return {}; }

  std::string bytes;

 private:
  class Handle final : public File {
   public:
    explicit Handle(std::string* contents) : contents_(contents) {}
    Result<void> Write(uint64_t offset, std::string_view part) override {
      contents_->replace(offset, part.size(), part);
      return {};
    }
    Result<std::string> ReadAll() override { return *contents_; }
    Result<void> Allocate(uint64_t) override { return {}; }
    Result<void> Truncate(uint64_t) override { return {}; }
    Result<FileIdentity> Identity() override { return FileIdentity{.inode = 0x123456}; }
    Result<void> Sync() override { return {}; }

   private:
    std::string* contents_;
  };
};

TEST(FormatOfLastRun, StaysAsFrozen) {
  Samples samples(0, "last_run");
  const auto check = [&samples](const std::string& name, const LastRun& run) {
    OneFile written;
    ASSERT_TRUE(WriteLastRun(&written, "store", run));
    samples.Check(name, written.bytes, [&](const std::string& bytes) {
      OneFile file;
      file.bytes = bytes;
      const auto read = ReadLastRun(&file, "store").value_or(std::nullopt);
      return read && read->closed == run.closed && read->synced == run.synced &&
             read->dropped == run.dropped && read->boot == run.boot && !read->copied;
    });
  };
  const std::string boot = "01234567-89ab-cdef-0123-456789abcdef";
  check("closed", {.closed = true, .boot = boot});
  check("synced", {.synced = true, .boot = boot});
  check("dropped_in_unknown_boot", {.dropped = true, .boot = ""});
}

TEST(FormatOfHighWater, StaysAsFrozen) {
  const ScratchDirectory written;
  HighWater marks(written.path(), "one boot");
  ASSERT_TRUE(marks.Begin(1));
  marks.NoteLog(30, 20);
  marks.NoteSegment(4);
  marks.NoteControl({5, 600});
  const auto reads = [](const std::string& bytes) {
    const ScratchDirectory scratch;
    SetContents(scratch.path() + "/high-water", bytes);
    HighWater same(scratch.path(), "one boot");
    HighWater next(scratch.path(), "the next boot");
    return same.Read() && next.Read() && same.LeastSequence() == 30 && next.LeastSequence() == 20 &&
           next.NeededSegment() == 4 && next.control().version == 5 && next.control().births == 600;
  };
  Samples(3, "high_water").Check("running", ContentsOf(written.path() + "/high-water"), reads);
}

// The sample has both files, as { contents:bytes }.
TEST(FormatOfControlFile, StaysAsFrozen) {
  Samples(0, "control_file").CheckReads("both_files", [](const std::string& bytes) {
    const ScratchDirectory scratch;
    Reader in(bytes);
    for (const char* name : {"/node.0", "/node.1"}) SetContents(scratch.path() + name, in.Bytes());
    const auto frozen = DataDirectory::Open(scratch.path());
    if (!frozen || frozen->id() != kNodeA) return false;

    const ScratchDirectory written;
    ControlFile file(PosixFileSystem(), written.path());
    EXPECT_TRUE(file.Read() && file.Write(BytesOfNumbers({kNodeA}) + ImageOf({.level = 0})));
    EXPECT_TRUE(DataDirectory::Open(written.path()).value().WriteControl(frozen->control()));
    std::string files;
    for (const char* name : {"/node.0", "/node.1"}) {
      PutBytes(&files, ContentsOf(written.path() + name));
    }
    return files == bytes;
  });
}

}  // namespace
}  // namespace cartwheel::frozen
