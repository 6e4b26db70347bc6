// An engine lends its open records, and must keep all its accounts while they change in place.
#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/lmdb/tree/tree_reader.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/commands/random_edits.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel::edits {
namespace {

class InPlaceTest : public LmdbEngineTest {
 protected:
  static KeyRef Ref(std::string_view key) {
    return {PositionOf(0, key, Partitioner::kSlot), 0, key};
  }

  void Use(StorageEngine* engine) {
    engine_ = engine;
    lone_ = std::make_unique<LoneReplica>(engine);
  }
  void Close() {
    lone_.reset();
    lmdb_.reset();
  }
  // With `checkpoints`, each turn with a write begins one.
  void OpenPaged(const std::string& directory, bool checkpoints) {
    Close();
    LmdbOptions options = Options();
    options.dir = directory;
    options.pages_from_bytes = options.opens_from_bytes = opens_from_bytes_;
    options.segment_bytes = 2 << 20;
    options.block_shape = kTinyBlocks;
    options.checkpoint_interval = std::chrono::hours(checkpoints ? 0 : 1);
    lmdb_ = Open(std::move(options));
    Use(lmdb_.get());
  }
  void Settle() {
    const auto rests = [this] { return !lmdb_->checkpoints_now(); };
    ASSERT_TRUE(waker_.FlushUntil(engine_, rests) && waker_.FlushUntil(engine_, rests));
  }

  Object Load(std::string_view key) {
    StoredVersion version;
    EXPECT_TRUE(lone_->replica.Load(Ref(key), &version));
    return std::move(version.object);
  }

  // Takes a key as the Runner does. Some changes are given up, and some end their journal.
  void Edit(std::string_view name) {
    Replica& replica = lone_->replica;
    const KeyRef key = Ref(name);
    Object object;
    ASSERT_TRUE(replica.Take(key, true, &taken_, &object));
    if (taken_.is_cell && !taken_.cell.empty())
      object = DecodeObject(taken_.cell.encoded()).value();
    // Any page fault of this process may begin a cold spell, in which no paged record is lent.
    lent_ += taken_.is_lent() || replica.MayBeCold() ? 1 : 0;
    Events events = EventsFrom(replica.FirstDot(object, taken_.mark, kNowMs), object);
    Events plain = events;
    ASSERT_TRUE(taken_.journal.Begin(object, events.next));
    events.journal = &taken_.journal;
    const std::vector<Line> lines = chooser_.Some(name, 8);
    const Journal::Mark begin = taken_.journal.SetMark(object, events.next.counter);
    const std::string replies = Play(name, lines, &object, &events, engine_->page_cache());
    const uint64_t fate = chooser_.random()->Below(10);
    if (fate < 2) events.EndJournal(object);
    if (fate == 0 || fate == 2) events.Rollback(begin, &object);
    taken_.mark = events.next.actor.birth;
    if (events.empty()) {
      replica.GiveBack(key, &taken_, &object, false);
    } else {
      EXPECT_EQ(replies, Play(name, lines, &models_[name], &plain));
      Store(key, events, std::move(object));
    }
    taken_.journal.Reset(false, false);
  }
  void Store(const KeyRef& key, const Events& events, Object object) {
    Replica& replica = lone_->replica;
    if (events.Journals()) {
      replica.StoreEdited(key, &taken_, &object, VersionHash(key.position, object));
      return;
    }
    replica.GiveBack(key, &taken_, &object, true);
    replica.Rewrite(key, {taken_.head, std::move(object), taken_.mark}, {kNowMs, 0});
  }
  std::string_view EditAny() {
    const std::string_view key = kKeys[chooser_.random()->Below(kKeys.size())];
    Edit(key);
    return key;
  }

  void ExpectModels() {
    for (const auto& [key, model] : models_) ExpectSame(key, Load(key), model);
    const RecordMap records = AllRecords(*engine_);
    CheckSums(*engine_, records);
    EXPECT_TRUE(IndexMatches(*engine_));
    MemoryEngine fresh;
    for (const auto& [position, image] : records) fresh.Put(position, image);
    EXPECT_EQ(engine_->CountKeys(0, 0, kSlotCount - 1).expiring,
              fresh.CountKeys(0, 0, kSlotCount - 1).expiring);
  }

  size_t CountPagesInUse() {
    size_t pages = 0;
    for (const auto& [key, model] : models_) {
      const Object object = Load(key);
      if (!object.elements || object.elements->file() == nullptr) continue;
      object.elements->AllBlocks([&pages](const BlockList& blocks) {
        const auto [all, none] = BlockList::Compare(blocks, {});
        pages += all.blocks.size() + all.shelves.size() - 1;
        return true;
      });
    }
    return pages;
  }
  void ExpectNoSparePage(const std::string& directory) {
    const auto rows = [&directory](const char* table) {
      return TreeReader::Open(directory + "/" + kTreeName).value()->Count(table).value();
    };
    for (int tries = 0; tries < 1000; ++tries) {
      OpenPaged(directory, true);
      Settle();
      const size_t used = CountPagesInUse();
      Close();
      if (rows("loose") != 0) continue;
      EXPECT_GT(used, 100U);
      EXPECT_EQ(rows("pages"), used);
      return;
    }
    FAIL() << "the sweep does not end";
  }

  MemoryEngine memory_{MemoryOptions{.opens_from_bytes = 500}};
  size_t opens_from_bytes_ = 500;
  std::unique_ptr<LmdbEngine> lmdb_;
  StorageEngine* engine_ = nullptr;
  std::unique_ptr<LoneReplica> lone_;
  TakenKey taken_;
  Chooser chooser_{1, 150};
  std::map<std::string_view, Object> models_;
  int lent_ = 0;
};

TEST_F(InPlaceTest, TheMemoryEngineKeepsItsAccounts) {
  Use(&memory_);
  for (int step = 1; step <= 1500 && !HasFailure(); ++step) {
    EditAny();
    ASSERT_TRUE(memory_.Flush());
    if (step % 100 == 0) ExpectModels();
  }
  EXPECT_GT(lent_, 500);

  MemoryEngine fresh;
  const RecordMap records = AllRecords(memory_);
  for (const auto& [position, image] : records) fresh.Put(position, image);
  for (MemoryEngine* const engine : {&memory_, &fresh}) {
    for (const auto& [position, image] : records) engine->Drop(position);
    for (int turn = 0; turn < 10; ++turn) ASSERT_TRUE(engine->Flush());
  }
  EXPECT_EQ(memory_.stats().memory_bytes, fresh.stats().memory_bytes);
}

TEST_F(InPlaceTest, OlderCopiesStayReadableAndNoPageIsLeftOver) {
  OpenPaged(directory_.path(), true);
  struct Copy {
    std::string_view key;
    Object object;
    Object model;
  };
  std::deque<Copy> copies;
  for (int step = 1; step <= 1200 && !HasFailure(); ++step) {
    const std::string_view key = EditAny();
    if (step % 20 == 0) copies.push_back({key, Load(key), models_[key]});
    step % 5 == 0 ? Settle() : void(engine_->Flush());
    if (step % 200 == 0) ExpectModels();
    if (copies.size() < 4) continue;
    ExpectSame(copies.front().key, copies.front().object, copies.front().model);
    copies.pop_front();
  }
  copies.clear();
  EXPECT_GT(lent_, 400);
  EXPECT_FALSE(engine_->page_cache()->has_lost());
  ExpectNoSparePage(directory_.path());
  OpenPaged(directory_.path(), true);
  ExpectModels();
}

TEST_F(InPlaceTest, ACrashReplaysToTheSameContents) {
  for (int crash = 0; crash < 3 && !HasFailure(); ++crash) {
    OpenPaged(directory_.path(), false);
    for (int step = 0; step < 300; ++step) EditAny();
    ASSERT_TRUE(waker_.FlushUntilStored(engine_));
    Settle();
    const ScratchDirectory copy;
    std::filesystem::copy(directory_.path(), copy.path());
    OpenPaged(copy.path(), true);
    EXPECT_FALSE(lmdb_->may_have_lost().starts_with("the log has changes"));
    ExpectModels();
    ExpectNoSparePage(copy.path());
    Close();
  }
  EXPECT_GT(lent_, 100);
}

TEST_F(InPlaceTest, ARecordThatIsNotOpenLogsOnlyItsChanges) {
  opens_from_bytes_ = 1 << 20;
  for (int crash = 0; crash < 2 && !HasFailure(); ++crash) {
    OpenPaged(directory_.path(), false);
    int changes = 0;  // the other edits end their journal, or change much
    for (int step = 0; step < 300; ++step) {
      const uint64_t before = engine_->stats().log_bytes_written;
      const uint64_t record_bytes = lone_->replica.Head(Ref(EditAny())).value().record_bytes;
      ASSERT_TRUE(waker_.FlushUntilStored(engine_));
      const uint64_t logged = engine_->stats().log_bytes_written - before;
      changes += logged > 0 && logged < record_bytes / 2 ? 1 : 0;
    }
    EXPECT_GT(changes, 50);
    Settle();
    const ScratchDirectory copy;
    std::filesystem::copy(directory_.path(), copy.path());
    OpenPaged(copy.path(), true);
    EXPECT_GT(lmdb_->replay().replayed, 100U);
    EXPECT_FALSE(lmdb_->may_have_lost().starts_with("the log has changes"));
    for (const std::string_view key : kKeys)
      EXPECT_EQ(engine_->FindOpen(Ref(key).position), nullptr);
    ExpectModels();
    Close();
  }
}

}  // namespace
}  // namespace cartwheel::edits
