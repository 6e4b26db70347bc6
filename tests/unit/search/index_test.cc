#include <gtest/gtest.h>
#include <malloc.h>

#include <set>

#include "search/vectors.h"
#include "tests/unit/search/indexed_keys.h"
#include "tests/unit/search/reference.h"

namespace cartwheel {
namespace {

namespace reference = search_reference;

struct RandomKeys : IndexedKeys {
  explicit RandomKeys(uint64_t seed)
      : IndexedKeys(Views(reference::Definition("i", "", seed % 2 == 0))), random(seed) {
    for (int i = 0; i < 200; ++i) Change();
  }
  std::string Change() {
    std::string key = std::to_string(random.Below(120));
    sides.erase(key);
    documents.erase(key);
    if (random.Chance(1, 5)) {
      Read(key);
    } else {
      documents[key] = reference::RandomDocument(&random);
      Run(documents[key].Command(key, index.definition()->on_json));
    }
    return key;
  }

  Random random;
  std::map<std::string, reference::Document> documents;
};

TEST(SearchIndexTest, AgreesWithThePlainReference) {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    RandomKeys keys(seed);
    for (int round = 0; round < 250; ++round) {
      keys.Change();
      const reference::Query query = reference::RandomQuery(&keys.random);
      const auto page = keys.Search(query.Arguments());
      ASSERT_EQ(page.error, "") << query.condition.text;
      ASSERT_EQ(std::pair(page.total, page.keys), query.Answer(keys.documents))
          << query.condition.text;
      ASSERT_EQ(keys.index.counts().documents, keys.documents.size());
    }
  }
}

TEST(SearchIndexTest, ScoresAgreeWithThePlainReference) {
  size_t scored = 0;
  for (uint64_t seed = 0; seed < 4; ++seed) {
    RandomKeys keys(seed);
    for (int round = 0; round < 250; ++round) {
      keys.Change();
      reference::Query query = reference::RandomQuery(&keys.random);
      query.is_scored = true;
      if (round % 2 == 0) query.direction = 0;
      const auto page = keys.Search(query.Arguments());
      ASSERT_EQ(std::pair(page.total, page.keys), query.Answer(keys.documents))
          << query.condition.text << page.error;
      for (const FoundDocument& found : page.found) {
        ASSERT_DOUBLE_EQ(found.score, query.Score(keys.documents.at(found.hit.key), keys.documents))
            << query.condition.text;
        scored += found.score > 0 ? 1 : 0;
      }
    }
  }
  EXPECT_GT(scored, 1000U);
}

TEST(SearchIndexTest, FindsEachLastingMatchOnceWhileRowsChange) {
  RandomKeys keys(1);
  for (int round = 0; round < 500; ++round) {
    reference::Query query = reference::RandomQuery(&keys.random);
    query.nearest = 0;
    std::set<std::string> always;
    for (const auto& [key, document] : keys.documents) {
      if (query.condition.holds(document)) always.insert(key);
    }
    const SearchRequest request = keys.Parse(query.Arguments()).value();
    IndexSearch search(&keys.index, request, 5);
    IndexSearch other(&keys.index, request, 5);
    std::set<std::string> found;
    const auto admit = [&](const IndexedKey& row) {
      EXPECT_TRUE(query.condition.holds(keys.documents.at(std::string(row.key))));
      EXPECT_TRUE(found.emplace(row.key).second);
      return true;
    };
    while (!search.Step(0, admit)) {
      if (keys.random.Chance(1, 2)) other.Step(200, IndexedKeys::All);
      const std::string key = keys.Change();
      if (!keys.documents.contains(key) || !query.condition.holds(keys.documents[key]))
        always.erase(key);
    }
    ASSERT_TRUE(std::ranges::includes(found, always)) << query.condition.text;
  }
}

TEST(SearchIndexTest, KeepsTheBestOfTheAdmittedRows) {
  RandomKeys keys(3);
  const reference::Strings words = {"*", "SORTBY", "t", "DESC", "LIMIT", "0", "999"};
  auto expected = keys.Search(words).keys;
  std::erase_if(expected, [](const std::string& key) { return key[0] == '1'; });
  reference::Strings found;
  IndexSearch search(&keys.index, keys.Parse(words).value(), 7);
  ASSERT_TRUE(search.Step(UINT64_MAX, [](const IndexedKey& row) { return row.key[0] != '1'; }));
  EXPECT_TRUE(search.has_more());
  for (const SearchHit& hit : search.TakeHits()) found.push_back(hit.key);
  expected.resize(7);
  EXPECT_EQ(found, expected);
}

TEST(SearchIndexTest, ASearchMayOutliveItsIndex) {
  auto keys = std::make_unique<RandomKeys>(1);
  IndexSearch search(&keys->index, keys->Parse({"run|cat"}).value(), 5);
  ASSERT_FALSE(search.Step(0, IndexedKeys::All));
  keys->index.Dismantle(UINT64_MAX);
  EXPECT_EQ(keys->index.counts().terms, 0U);  // no bookmark keeps one
  keys.reset();
}

constexpr std::string_view kNumberedSchema = "i SCHEMA t TEXT g TAG n NUMERIC p GEO";

void AddNumbered(int begin, int end, IndexedKeys* keys) {
  for (int i = begin; i < end; ++i) {
    const std::string number = std::to_string(i);
    keys->Run({"hset", number, "t", fmt::format("common a_long_word_{:06}", i), "g",
               "all," + std::to_string(i / 10), "n", number, "p", fmt::format("{},1", i * 0.01)});
    keys->sides.clear();
  }
}

TEST(SearchIndexTest, TheWorkOfTenHitsDoesNotGrowWithTheIndex) {
  IndexedKeys keys(kNumberedSchema);
  const auto works = [&] {
    std::vector<uint64_t> all;
    for (const char* query : {"@g:{7}", "common @g:{all} @g:{7}", "@n:[0 inf] @n:[10 19]",
                              "a_long_word_00002*", "@p:[0.505 1 5.5 km]"}) {
      IndexSearch search(&keys.index, keys.Parse({query}).value(), 10);
      search.Step(UINT64_MAX, IndexedKeys::All);
      EXPECT_EQ(search.TakeHits().size(), 10U) << query;
      EXPECT_FALSE(search.has_more()) << query;
      all.push_back(search.work());
    }
    return all;
  };
  AddNumbered(0, 500, &keys);
  works();  // the first prefix sorts the field's words
  const auto among_few = works();
  AddNumbered(500, 5000, &keys);
  EXPECT_EQ(works(), among_few);
}

TEST(SearchIndexTest, CountsItsMemoryAndFreesItInSlices) {
  IndexedKeys keys(kNumberedSchema);
  const size_t before = mallinfo2().uordblks;
  AddNumbered(0, 5000, &keys);
  const size_t bytes = keys.index.bytes();
  // A sanitizer's allocator reports nothing.
  if (const size_t used = mallinfo2().uordblks - before; used != 0) {
    EXPECT_NEAR(static_cast<double>(bytes) / static_cast<double>(used), 1, 0.03);
  }
  for (int i = 1; i < 5000; i += 2) keys.Read(std::to_string(i));  // its object is gone
  EXPECT_EQ(keys.index.counts().documents, 2500U);
  EXPECT_EQ(keys.index.counts().terms, 2502U + 500);
  EXPECT_LT(keys.index.bytes(), bytes * 6 / 10);
  int slices = 0;
  while (!keys.index.Dismantle(100'000)) ++slices;
  EXPECT_GT(slices, 20);
  EXPECT_LT(keys.index.bytes(), bytes / 100);
}

TEST(SearchIndexTest, ARadiusFindsPlacesAllOverTheMap) {
  IndexedKeys keys("i SCHEMA p GEO");
  Random random(1);
  const auto place = [&] {
    const int longitude = reference::Around(&random, 18) * 10;
    return fmt::format("{},{}", longitude, reference::Around(&random, 17) * 5);
  };
  for (int i = 0; i < 300; ++i) keys.Run({"hset", std::to_string(i), "p", place()});
  uint64_t hits = 0;
  for (int i = 0; i < 1000; ++i)
    hits +=
        keys.Search({fmt::format("@p:[{} {} km]", place(), 1 + i * i / 100), "NOCONTENT"}).total;
  EXPECT_GT(hits, 10'000U);
}

TEST(SearchVectorsTest, AllProcessorsComputeTheSameDistance) {
  Random random(1);
  for (const size_t count : {1, 31, 32, 33, 100, 768}) {
    std::vector<float> numbers(2 * count);
    for (float& number : numbers)
      number = static_cast<float>(reference::Around(&random, 999)) / 997;
    double squares = 0;
    double product = 0;
    for (size_t i = 0; i < count; ++i) {
      squares += std::pow(numbers[i] - numbers[count + i], 2);
      product += numbers[i] * numbers[count + i];
    }
    const std::string_view a(reinterpret_cast<const char*>(numbers.data()), count * sizeof(float));
    const char* const b = a.data() + a.size();
    for (const VectorMetric metric : {VectorMetric::kL2, VectorMetric::kInnerProduct}) {
      EXPECT_EQ(VectorDistance(metric, a, b, b), BaselineVectorDistance(metric, a, b, b));
      EXPECT_NEAR(VectorDistance(metric, a, b, b),
                  metric == VectorMetric::kL2 ? squares : 1 - product, 1e-3);
    }
  }
}

}  // namespace
}  // namespace cartwheel
