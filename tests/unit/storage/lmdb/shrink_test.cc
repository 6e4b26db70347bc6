#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "base/random.h"
#include "tests/unit/storage/lmdb/lmdb_engine_fixture.h"

namespace cartwheel {
namespace {

constexpr int kFilled = 100'000;

class ShrinkTest : public LmdbEngineTest {
 protected:
  LmdbOptions Shrinking() {
    LmdbOptions options = Options();
    options.segment_bytes = 8 << 20;
    options.least_shrink_bytes = 1 << 20;
    options.checkpoint_interval = {};
    return options;
  }
  void Write(LmdbEngine* engine, int number, size_t bytes) {
    const std::string key = "key" + std::to_string(number);
    const Position position = TestPosition(key);
    if (bytes == 0) {
      expected_.erase(position);
      engine->Drop(position);
      return;
    }
    engine->Put(position,
                expected_[position] = TestRecord(key, ++version_, std::string(bytes, 'v')));
  }
  // Returns the size of the file.
  uint64_t Fill() {
    const auto engine = Open(Shrinking());
    for (int i = 0; i < kFilled; ++i) Write(engine.get(), i, 600);
    EXPECT_TRUE(engine->Close());
    return FileBytes();
  }
  uint64_t FileBytes() const {
    return std::filesystem::file_size(directory_.path() + "/" + kTreeName);
  }
  void ExpectAll(const LmdbEngine& engine) {
    EXPECT_TRUE(AllRecords(engine) == expected_);
    CheckSums(engine, expected_);
    EXPECT_TRUE(IndexMatches(engine));
  }

  RecordMap expected_;
  uint64_t version_ = 0;
};

TEST_F(ShrinkTest, TheFileGivesRoomBackWhileWritesGoOn) {
  const uint64_t full_bytes = Fill();
  auto engine = Open(Shrinking());
  for (int i = 0; i < kFilled; ++i) {
    if (i % 8 != 0) Write(engine.get(), i, 0);
  }
  Random random(1);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] {
    for (int i = 0; i < 20; ++i) {
      Write(engine.get(), static_cast<int>(random.Below(kFilled / 8)) * 8, random.Below(8) * 150);
    }
    return engine->stats().shrinks > 0;
  }));
  EXPECT_LT(FileBytes(), full_bytes / 3);
  ExpectAll(*engine);
  engine.reset();
  EXPECT_FALSE(std::filesystem::exists(directory_.path() + "/tree.mdb.copy"));
  ExpectAll(*Open(Shrinking()));
}

TEST_F(ShrinkTest, SoDoesOneWhoseValuesHaveBecomeSmall) {
  const uint64_t full_bytes = Fill();
  const auto engine = Open(Shrinking());
  for (int i = 0; i < kFilled; ++i) Write(engine.get(), i, 1);
  ASSERT_TRUE(waker_.FlushUntil(engine.get(), [&] { return engine->stats().shrinks > 0; }));
  EXPECT_LT(FileBytes(), full_bytes / 3);
  ExpectAll(*engine);
}

TEST_F(ShrinkTest, AFullFileStaysAndAStartRemovesAnUnfinishedCopy) {
  Fill();
  const std::string path = directory_.path() + "/" + kTreeName;
  std::ofstream(path + ".copy") << "left by a crash";
  EXPECT_FALSE(Tree::Open(path, 1 << 30).value()->ShouldShrink(1, false));
  EXPECT_FALSE(std::filesystem::exists(path + ".copy"));
}

// The copy has passed some of these records, and not others.
TEST_F(ShrinkTest, TheCopyGetsTheCheckpointsBetweenItsSteps) {
  Fill();
  {
    const auto tree = Tree::Open(directory_.path() + "/" + kTreeName, 1 << 30).value();
    Random random(2);
    int steps = 0;
    for (; tree->ShrinkSome().value() != Tree::ShrinkStep::kNeedsRemap; ++steps) {
      ObjectBuffer buffer;
      for (int i = 0; i < 500; ++i) {
        const std::string key = "key" + std::to_string(random.Below(uint64_t{2} * kFilled));
        const std::string image = i % 3 == 0 ? "" : TestRecord(key, ++version_, "new");
        buffer.Copy(TestPosition(key), image, 1, false);
        expected_[TestPosition(key)] = image;
      }
      const LeafChanges leaves;
      ASSERT_EQ(tree->WriteBatch({buffer.InOrder(), &leaves, tree->LoadMark().value()}, {}),
                Tree::BatchOutcome::kDone);
      tree->EndTurn();
    }
    EXPECT_GT(steps, 4);
    ASSERT_TRUE(tree->Remap());
    tree->EndShrinking();
  }
  std::erase_if(expected_, [](const auto& record) { return record.second.empty(); });
  EXPECT_TRUE(Tree::Open(directory_.path() + "/" + kTreeName, 1 << 30).value()->IsIndexed());
  ExpectAll(*Open(Shrinking()));
}

}  // namespace
}  // namespace cartwheel
