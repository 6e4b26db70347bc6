#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cmath>
#include <string>

#include "search/vectors.h"
#include "tests/unit/search/indexed_keys.h"

namespace cartwheel {
namespace {

std::string VectorOfType(VectorType type, std::initializer_list<double> numbers) {
  std::string bytes;
  for (const double number : numbers) AppendVectorNumber(type, number, &bytes);
  return bytes;
}

TEST(VectorTypesTest, NumbersHaveTheBitsOfIeee754) {
  using namespace std::string_literals;
  EXPECT_EQ(VectorOfType(VectorType::kFloat16, {1, -2, 0.1, 65504, 65520, 0x1p-24, 0, 2049, 2051}),
            "\x00\x3c\x00\xc0\x66\x2e\xff\x7b\x00\x7c\x01\x00\x00\x00\x00\x68\x02\x68"s);
  EXPECT_EQ(VectorOfType(VectorType::kBFloat16, {1, -0.1, 1e300}), "\x80\x3f\xcd\xbd\x80\x7f"s);
}

TEST(VectorTypesTest, EachFiniteShortNumberSurvivesTheWayThereAndBack) {
  for (const VectorType type : {VectorType::kFloat16, VectorType::kBFloat16}) {
    int finite = 0;
    for (int bits = 0; bits <= UINT16_MAX; ++bits) {
      const std::string bytes = {static_cast<char>(bits), static_cast<char>(bits >> 8)};
      std::string floats;
      ConvertVector(type, bytes, &floats);
      const auto number = std::bit_cast<float>(GetFixed32(floats.data()));
      if (!std::isfinite(number)) continue;
      ++finite;
      ASSERT_EQ(VectorOfType(type, {number}), bytes);
    }
    EXPECT_EQ(finite, 65536 - (type == VectorType::kFloat16 ? 2048 : 256));
  }
}

TEST(VectorTypesTest, HashesDocumentsAndQueriesHaveTheTypeOfTheirField) {
  for (const VectorType type :
       {VectorType::kFloat16, VectorType::kBFloat16, VectorType::kFloat64}) {
    const auto field = fmt::format("VECTOR FLAT 6 TYPE {} DIM 2 DISTANCE_METRIC L2", NameOf(type));
    IndexedKeys hashes("i SCHEMA v " + field);
    IndexedKeys documents("i ON JSON SCHEMA $.v AS v " + field);
    hashes.Run({"hset", "far", "v", VectorOfType(type, {0.1, 4})});
    hashes.Run({"hset", "near", "v", VectorOfType(type, {0.1, 1})});
    hashes.Run({"hset", "huge", "v", VectorOfType(type, {0.1, 1e300})});
    documents.Run({"json.set", "far", "$", R"({"v":[0.1,4]})"});
    documents.Run({"json.set", "near", "$", R"({"v":[0.1,1]})"});
    documents.Run({"json.set", "huge", "$", R"({"v":[0.1,1e300]})"});
    for (IndexedKeys* const keys : {&hashes, &documents}) {
      const auto nearest = [keys](const std::string& vector) {
        return keys->Search(
            {"*=>[KNN 3 @v $v AS d]", "PARAMS", "2", "v", vector, "RETURN", "1", "d"});
      };
      const auto page = nearest(VectorOfType(type, {0.1, 1}));
      ASSERT_EQ(page.keys, IndexedKeys::Strings({"near", "far"})) << page.error;
      EXPECT_EQ(page.found[0].contents.at(0).second, "0");
      EXPECT_EQ(page.found[1].contents.at(0).second, "9");
      EXPECT_EQ(keys->index.counts().failed, 1U);
      EXPECT_TRUE(nearest(VectorOfType(VectorType::kFloat32, {0.1, 1}))
                      .error.starts_with("ERR the query vector has 8 bytes"));
    }
  }
}

}  // namespace
}  // namespace cartwheel
