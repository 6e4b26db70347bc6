#include <gtest/gtest.h>

#include <cmath>

#include "base/random.h"
#include "tests/unit/search/indexed_keys.h"

namespace cartwheel {
namespace {

double ScoreOfBest(IndexedKeys* keys, const std::string& query) {
  return keys->Search({query, "WITHSCORES", "DIALECT", "2"}).found.at(0).score;
}

TEST(SearchScoresTest, WeightsMultiplyAndOnlyWordsScore) {
  IndexedKeys keys("i SCORE 0.5 SCHEMA title TEXT WEIGHT 6 body TEXT NOSTEM g TAG");
  keys.Run({"hset", "a", "title", "cart", "body", "wheel", "g", "x"});
  keys.Run({"hset", "b", "title", "wheel", "body", "cart"});
  const double unit = 0.5 * std::log(1.2);
  EXPECT_EQ(keys.Search({"wheel", "SCORER", "TFIDF"}).keys, IndexedKeys::Strings({"b", "a"}));
  EXPECT_DOUBLE_EQ(ScoreOfBest(&keys, "wheel"), 6 * unit);
  EXPECT_DOUBLE_EQ(ScoreOfBest(&keys, "@body:wheel @g:{x} -@title:wheel"), unit);
  EXPECT_DOUBLE_EQ(ScoreOfBest(&keys, "@body:wheel ~@title:cart ~horse"), 7 * unit);
  EXPECT_DOUBLE_EQ(ScoreOfBest(&keys, "@body:(wheel | horse) => { $weight: 3; }"), 3 * unit);
  EXPECT_DOUBLE_EQ(ScoreOfBest(&keys, "@body:wheel | (@title:cart horse)"), unit);
  EXPECT_EQ(ScoreOfBest(&keys, "@g:{x}"), 0);
}

TEST(SearchScoresTest, AWordIsAsRareInEachField) {
  IndexedKeys keys("i SCHEMA title TEXT WEIGHT 5 about TEXT");
  for (const char* key : {"a", "b", "c", "d", "e", "f", "g", "h", "i"})
    keys.Run({"hset", key, "title", "tyres", "about", key[0] == 'a' ? "tyre" : "rubber"});
  keys.Run({"hset", "pump", "title", "pump", "about", "tyre"});
  EXPECT_EQ(keys.Search({"tyre", "SCORER", "BM25"}).keys.back(), "pump");
  const auto counts_at = [&keys](uint32_t level) {
    ScoreCounting counting(&keys.index, keys.Parse({"tyre"}).value(), IndexedKeys::kPartitions,
                           level);
    for (uint64_t work = 0; !counting.Step(&work);) {
    }
    return IndexedKeys::Sums(counting.TakeCounts());
  };
  EXPECT_EQ(counts_at(LevelOf(Feature::kWholeRarity)), (std::vector<uint64_t>{10, 20, 10, 10}));
  EXPECT_EQ(counts_at(LevelOf(Feature::kWholeRarity) - 1), (std::vector<uint64_t>{10, 20, 9, 2}));
}

TEST(SearchScoresTest, AnEndlessWeightGivesAFiniteScore) {
  IndexedKeys keys("i SCORE inf SCHEMA t TEXT WEIGHT inf");
  keys.Run({"hset", "a", "t", "cart"});
  EXPECT_TRUE(std::isfinite(ScoreOfBest(&keys, "cart | wheel")));
  EXPECT_EQ(ScoreOfBest(&keys, "cart=>{$weight:0}"), 0);
}

TEST(SearchScoresTest, AnOlderIndexRanksOnlyIfItIsAsked) {
  IndexedKeys keys("i SCHEMA t TEXT");
  const auto ranks = [](const SharedDefinition& definition, std::string_view line) {
    return NeedsScoreBasis(ParseSearchRequest(definition, SplitAt(line, " ")).value());
  };
  const SharedDefinition& older = keys.index.definition();
  const SharedDefinition newer =
      DecodeIndexDefinition(WithForm(older->stored, IndexForm::kRanked)).value();
  EXPECT_FALSE(ranks(older, "cart"));
  EXPECT_TRUE(ranks(older, "cart SCORER BM25"));
  EXPECT_TRUE(ranks(older, "cart WITHSCORES SORTBY t"));
  EXPECT_TRUE(ranks(newer, "cart"));
  for (const char* line : {"*", "-cart", "cart SORTBY t", "cart LIMIT 0 0"})
    EXPECT_FALSE(ranks(newer, line)) << line;
}

// Each text has some of a few words, so their lists are long enough to be kept.
struct CountedKeys : IndexedKeys {
  CountedKeys() : IndexedKeys("i SCHEMA t TEXT u TEXT NOSTEM n NUMERIC") {
    for (int i = 0; i < 1000; ++i) Change();
  }
  void Change() {
    const std::string key = std::to_string(random.Below(400));
    sides.erase(key);
    texts.erase(key);
    if (random.Chance(1, 8)) return Read(key);
    std::string text;
    for (const char* word : {"run ", "runs ", "running ", "cart "})
      text += random.Chance(1, 3) ? word : "";
    const bool fails = random.Chance(1, 8);
    const std::string other = random.Chance(1, 3) ? "carts " : "";
    Run({"hset", key, "t", text, "u", other, "n", fails ? "x" : "1"});
    if (!fails) texts[key] = text + other;
  }
  // For the query "@t:(run carts)".
  std::vector<PartitionCounts> PlainCounts() const {
    std::vector<PartitionCounts> counts(4);
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      uint64_t sums[4] = {};
      for (const auto& [key, text] : texts) {
        if (Crc16(key) % kSlotCount / (kSlotCount / kPartitions) != partition) continue;
        ++sums[0];
        sums[1] += static_cast<uint64_t>(std::ranges::count(text, ' '));
        sums[2] += text.starts_with("run") ? 1 : 0;
        sums[3] += text.find("cart") != std::string::npos ? 1 : 0;
      }
      for (size_t i = 0; i < counts.size(); ++i) counts[i].emplace_back(partition, sums[i]);
    }
    return counts;
  }

  Random random{1};
  std::map<std::string, std::string> texts;
};

TEST(SearchScoresTest, CountsFollowTheWritesDuringAndAfterTheirWalks) {
  CountedKeys keys;
  const SearchRequest request = keys.Parse({"@t:(run carts)"}).value();
  uint64_t walked = 0;
  for (ScoreCounting first(&keys.index, request, IndexedKeys::kPartitions); !first.Step(&walked);) {
    for (int i = 0; i < 20; ++i) keys.Change();
  }
  for (int round = 0; round < 200; ++round) {
    uint64_t work = 0;
    ASSERT_EQ(keys.Count(request, &work), keys.PlainCounts());
    ASSERT_LT(work, walked / 100);
    keys.Change();
  }
}

TEST(SearchScoresTest, ACountingMayOutliveItsIndex) {
  auto keys = std::make_unique<CountedKeys>();
  uint64_t work = 0;
  keys->Count(keys->Parse({"cart"}).value(), &work);
  const SearchRequest request = keys->Parse({"run"}).value();
  ScoreCounting counting(&keys->index, request, IndexedKeys::kPartitions);
  for (int i = 0; i < 3; ++i) ASSERT_FALSE(counting.Step(&work));
  keys->index.Dismantle(UINT64_MAX);
  EXPECT_EQ(keys->index.counts().terms, 0U);  // no bookmark keeps one
  keys.reset();
}

TEST(SearchScoresTest, TheKeptCountsAreBounded) {
  IndexedKeys keys("i SCHEMA t TEXT");
  std::string text;
  for (int i = 0; i < 100; ++i) text += fmt::format("w{} ", i);
  for (int i = 0; i < 100; ++i) keys.Run({"hset", std::to_string(i), "t", text});
  const size_t before = keys.index.bytes();
  const SearchRequest request = keys.Parse({text}).value();
  ScoreCounting counting(&keys.index, request, kSlotCount);
  for (uint64_t work = 0; !counting.Step(&work);) ASSERT_LT(keys.index.bytes(), before + (3 << 20));
  EXPECT_EQ(IndexedKeys::Sums(counting.TakeCounts()).back(), 100U);
}

}  // namespace
}  // namespace cartwheel
