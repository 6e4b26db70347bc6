#include "search/coarse_vector.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cmath>
#include <string>
#include <vector>

#include "base/random.h"
#include "search/vectors.h"
#include "tests/unit/search/indexed_keys.h"

namespace cartwheel {
namespace {

constexpr VectorMetric kAllMetrics[] = {VectorMetric::kL2, VectorMetric::kCosine,
                                        VectorMetric::kInnerProduct};

// Each number is `scale` times the sum of `centre` and a fraction between -1 and 1.
std::string DrawVector(Random* random, size_t dimensions, double scale, double centre,
                       uint64_t values = 2'000'001) {
  std::string vector;
  for (size_t i = 0; i < dimensions; ++i) {
    const double part =
        2 * static_cast<double>(random->Below(values)) / static_cast<double>(values - 1) - 1;
    PutFixed32(&vector, std::bit_cast<uint32_t>(static_cast<float>(scale * (centre + part))));
  }
  return vector;
}

// With two or three values the copies are exact, so only the allowance for rounding is left.
TEST(CoarseVectorTest, TheBoundNeverExceedsTheDistance) {
  static constexpr double kScales[] = {0, 1e-44, 1e-30, 1e-20, 0.1, 1, 1, 1, 777, 1e18, 1e19, 3e35};
  static constexpr double kCentres[] = {0, 0, 1, -1000};
  static constexpr uint64_t kValues[] = {2, 3, 2'000'001};
  static constexpr size_t kDimensions[] = {64, 65, 127, 768};
  Random random(1);
  for (int round = 0; round < 10'000; ++round) {
    const size_t dimensions = round % 500 == 0 ? 32768 : kDimensions[random.Below(4)];
    const VectorMetric metric = kAllMetrics[random.Below(3)];
    const auto draw = [&] {
      const double scale = kScales[random.Below(std::size(kScales))];
      const double centre = kCentres[random.Below(4)];
      std::string vector = DrawVector(&random, dimensions, scale, centre, kValues[random.Below(3)]);
      CHECK(PrepareVector(metric, vector));
      return vector;
    };
    const std::string query = draw();
    const std::string row = random.Chance(1, 4) ? query : draw();
    std::string stored;
    AppendCoarseCopy(row, &stored);
    ASSERT_EQ(stored.size(), CoarseBytes(dimensions));
    ASSERT_LE(CoarseQuery(metric, query).LeastDistance(stored.data(), stored.data()),
              VectorDistance(metric, query, row.data(), row.data()))
        << round;
  }
}

// IndexedKeys::Search compares the index's hits with the exact distances of all documents.
TEST(CoarseVectorTest, TheNearestAndARadiusAreExact) {
  for (const VectorMetric metric : kAllMetrics) {
    for (const double centre : {0, 30}) {
      Random random(1);
      IndexedKeys keys(fmt::format(
          "i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 70 DISTANCE_METRIC {}", NameOf(metric)));
      std::string vector;
      for (int i = 0; i < 300; ++i) {
        if (i % 3 != 2) vector = DrawVector(&random, 70, 1, centre);  // some are tied
        keys.Run({"hset", std::to_string(i), "v", vector});
      }
      for (int round = 0; round < 10; ++round) {
        vector = DrawVector(&random, 70, 1, centre);
        const auto nearest = keys.Search({"*=>[KNN 10 @v $v AS d]", "PARAMS", "2", "v", vector,
                                          "RETURN", "1", "d", "DIALECT", "2"});
        ASSERT_EQ(nearest.keys.size(), 10U) << nearest.error;
        const std::string& radius = nearest.found.back().contents.at(0).second;
        if (radius.starts_with('-')) continue;
        const auto near =
            keys.Search({"@v:[VECTOR_RANGE " + radius + " $v]=>{$YIELD_DISTANCE_AS: d}", "PARAMS",
                         "2", "v", vector, "SORTBY", "d", "DIALECT", "2"});
        ASSERT_EQ(near.keys, nearest.keys) << near.error;
      }
    }
  }
}

TEST(CoarseVectorTest, ASearchReadsFewWholeVectors) {
  Random random(1);
  IndexedKeys keys("i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC COSINE");
  for (int i = 0; i < 1000; ++i)
    keys.Run({"hset", std::to_string(i), "v", DrawVector(&random, 768, 1, 0)});
  const auto work = [&](const std::string& query) {
    const std::string vector = DrawVector(&random, 768, 1, 0);
    IndexSearch search(&keys.index, keys.Parse({query, "PARAMS", "2", "v", vector}).value(), 1);
    search.Step(UINT64_MAX, IndexedKeys::All);
    return search.work();
  };
  constexpr uint64_t kWorkOfWholeVectors = uint64_t{1000} * 768 * sizeof(float) / 8;
  EXPECT_LT(work("*=>[KNN 1 @v $v]") - work("*"), kWorkOfWholeVectors / 2);
}

}  // namespace
}  // namespace cartwheel
