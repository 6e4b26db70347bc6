// A long document changes, is judged and is freed in steps, with the results of a single step.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "search/document_trial.h"
#include "search/long_work.h"
#include "tests/unit/search/indexed_keys.h"

namespace cartwheel {
namespace {

constexpr std::string_view kLongRowSchema = "i SCHEMA t TEXT g TAG";
constexpr int kLongRowWords = 40'000;
// Each word costs at least one comparison.
constexpr int kLeastLongSteps = kLongRowWords * kCompareWork / LongWork::kStepWork;

std::string NumberedWords(int first) {
  std::string text = "wheel";
  for (int i = 0; i < kLongRowWords; ++i) text += fmt::format(" w{}", first + i);
  return text;
}

class LongRowsTest : public testing::Test {
 protected:
  LongRowsTest() {
    for (int i = 0; i < 100; ++i) Run({"hset", std::to_string(i), "t", "wheel w7"});
  }

  void BeginPut(IndexedKeys::Strings command) {
    const std::string key = std::exchange(command[1], "k");
    const Position at = PositionIn(Crc16(key) % kSlotCount, 0, key);
    sliced_.sides[key].Run(command);
    BeginSearchDocument(*sliced_.index.definition(), sliced_.sides[key].object, sliced_.view,
                        &sliced_.last);
    is_long_ = sliced_.index.IsLongPut(at, sliced_.last);
    put_ = std::make_unique<LongWork>([this, at, key](WorkMeter* meter) {
      EndSearchDocument(*sliced_.index.definition(), meter, &sliced_.last);
      sliced_.index.Put(at, key, sliced_.last, meter);
    });
  }
  // Runs the command on both indexes. Returns the steps in which `sliced_` was changing.
  int Run(const IndexedKeys::Strings& command) {
    whole_.Run(command);
    BeginPut(command);
    int steps = 0;
    while (!put_->Step()) steps += sliced_.index.is_changing() ? 1 : 0;
    return steps;
  }
  void ExpectSameAnswers() {
    EXPECT_EQ(sliced_.index.counts().terms, whole_.index.counts().terms);
    EXPECT_EQ(sliced_.index.counts().records, whole_.index.counts().records);
    for (const char* query : {"wheel", "w7", "w39999 ~w7", "\"w30000 w30001\"", "w5999*", "-w7"}) {
      const auto sliced = sliced_.Search({query, "WITHSCORES"});
      const auto whole = whole_.Search({query, "WITHSCORES"});
      ASSERT_EQ(sliced.keys, whole.keys) << query;
      for (size_t i = 0; i < whole.found.size(); ++i)
        EXPECT_EQ(sliced.found[i].score, whole.found[i].score) << query;
    }
  }

  IndexedKeys sliced_{kLongRowSchema};
  IndexedKeys whole_{kLongRowSchema};
  std::unique_ptr<LongWork> put_;
  bool is_long_ = false;
};

TEST_F(LongRowsTest, AreAddedReplacedAndRemovedInSteps) {
  EXPECT_FALSE(is_long_);
  std::string tags = NumberedWords(0);
  std::ranges::replace(tags, ' ', ',');
  const IndexedKeys::Strings commands[] = {{"hset", "long", "t", NumberedWords(0)},
                                           {"hset", "long", "t", NumberedWords(20'000)},
                                           {"hset", "long", "t", "wheel"},
                                           {"hset", "long", "g", tags},
                                           {"del", "long"}};
  for (const auto& command : commands) {
    EXPECT_GE(Run(command), kLeastLongSteps);
    EXPECT_TRUE(is_long_);
    ExpectSameAnswers();
  }
}

TEST_F(LongRowsTest, ReplacingOneNeedsNoRoomForBothTexts) {
  Run({"hset", "long", "t", NumberedWords(100'000)});
  const size_t before = sliced_.index.bytes();
  BeginPut({"hset", "long", "t", NumberedWords(200'000)});
  while (!put_->Step()) ASSERT_LT(sliced_.index.bytes(), before + before / 20);
}

TEST_F(LongRowsTest, ASearchHoldsTheIndexWhileItJudgesOne) {
  Run({"hset", "long", "t", NumberedWords(0)});
  IndexSearch search(&sliced_.index, sliced_.Parse({"w39999"}).value(), 10);
  int held_steps = 0;
  while (!search.Step(0, IndexedKeys::All)) held_steps += sliced_.index.is_held() ? 1 : 0;
  EXPECT_GE(held_steps, kLeastLongSteps);
  EXPECT_FALSE(sliced_.index.is_held());
  EXPECT_EQ(search.TakeHits().at(0).key, "long");
}

TEST_F(LongRowsTest, ASearchThatIsGivenUpReleasesTheIndexAndAdmitsNothing) {
  Run({"hset", "long", "t", NumberedWords(0)});
  for (const bool dismantles : {false, true}) {
    std::optional<IndexSearch> search;
    search.emplace(&sliced_.index, sliced_.Parse({"w9 -none"}).value(), 10);
    for (int steps = 0; steps < 2; steps += sliced_.index.is_held() ? 1 : 0) {
      ASSERT_FALSE(search->Step(0, [](const IndexedKey&) {
        ADD_FAILURE();
        return true;
      }));
    }
    dismantles ? static_cast<void>(sliced_.index.Dismantle(0)) : search.reset();
    EXPECT_FALSE(sliced_.index.is_held());
  }
}

// The index's destructor checks that no term and no posting is left.
TEST_F(LongRowsTest, AnIndexIsFreedInStepsAfterAChangeWasGivenUp) {
  Run({"hset", "long", "t", NumberedWords(0)});
  Run({"hset", "other", "t", NumberedWords(0)});
  BeginPut({"hset", "long", "t", NumberedWords(20'000)});
  for (int steps = 0; steps < 3 * kLeastLongSteps; steps += sliced_.index.is_changing() ? 1 : 0)
    ASSERT_FALSE(put_->Step());
  sliced_.index.GiveUp(std::move(put_));
  EXPECT_FALSE(sliced_.index.Dismantle(0));
  EXPECT_TRUE(sliced_.index.is_changing());
  int steps = 0;
  while (!sliced_.index.Dismantle(LongWork::kStepWork)) ++steps;
  EXPECT_GE(steps, kLeastLongSteps);
}

TEST_F(LongRowsTest, ATrialTakesStepsOnlyForALongText) {
  Run({"hset", "long", "t", NumberedWords(0)});
  const SearchRequest request = sliced_.Parse({"w7 ~w39999", "NOCONTENT"}).value();
  for (const std::string key : {"1", "long"}) {
    DocumentTrial trial(&request, key, Object(sliced_.sides[key].object), sliced_.view);
    int pauses = 0;
    while (!trial.Step()) ++pauses;
    EXPECT_EQ(pauses >= kLeastLongSteps, key == "long") << pauses;
    EXPECT_EQ(trial.test(), DocumentTest::kMatch);
    EXPECT_EQ(trial.TakeFound().hit.key, key);
  }
}

}  // namespace
}  // namespace cartwheel
