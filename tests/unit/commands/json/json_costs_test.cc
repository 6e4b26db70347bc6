#include <gtest/gtest.h>

#include "tests/unit/commands/json/json_side.h"

namespace cartwheel {
namespace {

std::string JsonZeros(size_t count) {
  std::string array = "[0";
  while (--count > 0) array += ",0";
  return array + "]";
}

TEST(JsonCosts, AChangeBehindALongArrayNeitherScansNorSendsIt) {
  JsonSide side;
  side.Run({"json.set", "k", "$", "{\"l\":" + JsonZeros(100'000) + ",\"n\":1}"});
  EXPECT_EQ(side.Run({"json.numincrby", "k", "n", "1"}), "$1\r\n2\r\n");
  EXPECT_LT(side.work, 10'000U);
  Rope sent;
  EncodeObject(side.delta, &sent);
  EXPECT_LT(sent.size(), 500U);
  for (int i = 0; i < 1000; ++i) side.Run({"json.arrappend", "k", "l", std::to_string(i)});
  EXPECT_LT(side.work, 20'000U);
  EXPECT_EQ(side.Get("$.l[99999,100001,-1]"), "[0,1,999]");
}

TEST(JsonCosts, RepeatedChangesLeaveTheSizeFlat) {
  JsonSide side;
  side.Run({"json.set", "k", "$", R"({"l":[1],"n":1,"o":{}})"});
  size_t early_bytes = 0;
  for (int i = 0; i < 200; ++i) {
    side.Run({"json.numincrby", "k", "n", "1"});
    side.Run({"json.arrappend", "k", "l", "1"});
    side.Run({"json.numincrby", "k", "l[-1]", "1"});
    side.Run({"json.arrpop", "k", "l"});
    side.Run({"json.set", "k", "o", "[[1]]"});
    side.Run({"json.arrappend", "k", "o[0]", "{}"});
    side.Run({"json.del", "k", "o"});
    if (i == 20) early_bytes = ByteSize(side.object);
  }
  EXPECT_EQ(side.Get(), R"({"l":[1],"n":201})");
  EXPECT_LT(ByteSize(side.object), early_bytes + 20);
}

TEST(JsonCosts, ADrainedArrayHasOneMarkForEachEnd) {
  JsonSide side;
  side.Run({"json.set", "k", "$", JsonZeros(101)});
  for (int i = 0; i < 100; ++i) side.Run({"json.arrpop", "k", "$", i % 2 == 0 ? "0" : "-1"});
  EXPECT_EQ(side.Get(), "[0]");
  EXPECT_EQ(side.object.elements->Count(ElementKind::kJson), 3U);
}

TEST(JsonCosts, AReplacedValueMakesRoomForTheNewOne) {
  JsonSide side;
  side.settings.max_key_bytes = 3000;
  side.Run({"json.set", "k", "$", "{}"});
  for (const char* path : {"$.a", "$.a", "$", "$"})
    EXPECT_EQ(side.Run({"json.set", "k", path, JsonZeros(1000)}), "+OK\r\n") << path;
}

TEST(JsonCosts, MatchesStayWithinTheShareOfMaxmemory) {
  JsonSide side;
  side.settings.max_write_bytes = 1 << 20;
  side.Run({"json.set", "k", "$", JsonZeros(5000)});
  EXPECT_TRUE(side.Run({"json.numincrby", "k", "$.*", "1"}).starts_with("-OOM the path"));
}

TEST(JsonCosts, UsualFiltersStayWithinTheBudget) {
  JsonSide side;
  const std::string text = '"' + std::string(100'000, 'a') + '"';
  side.Run({"json.set", "k", "$", "[" + text + "," + JsonZeros(5000) + ",3]"});
  EXPECT_EQ(side.Get("$[1][?@>$[2]]"), "[]");
  EXPECT_EQ(side.Get(R"($[?@=~"\\pL+x"])"), "[]");
}

TEST(JsonCosts, ACommandPastABoundChangesNothing) {
  JsonSide side;
  const std::string deep = std::string(100, '[') + std::string(100, ']');
  const std::string large = '"' + std::string(1 << 20, 'x') + '"';
  const std::string document = "[" + JsonZeros(200) + "," + deep + "]";
  side.Run({"json.set", "k", "$", document});
  const auto refuses = [&](const std::vector<std::string>& words, std::string_view cause) {
    EXPECT_NE(side.Run(words).find(cause), std::string::npos) << cause;
    EXPECT_TRUE(side.delta.context.empty()) << cause;
  };
  refuses({"json.del", "k", "$..*..*..*..*..*..*..x"}, "too much work");
  refuses({"json.get", "k", "INDENT", large}, "too large");
  refuses({"json.set", "k", "$[0][*]", large}, "too large");
  refuses({"json.arrappend", "k", "$..*", deep}, "128 levels");
  refuses({"json.merge", "k", "$..*", deep}, "128 levels");
  refuses({"json.mset", "k", "$", "1", "k", "$", "{"}, "invalid JSON");
  side.settings.max_key_bytes = 4000;
  refuses({"json.set", "k", "$[0][*]", "1"}, "object-max-bytes");
  EXPECT_EQ(side.Get(), document);
  side.settings = {};
  side.Run({"json.set", "k", "$", "[" + large + "]"});
  refuses({"json.del", "k", "$[?@=~'x.{500}[yz]']"}, "too many steps");
  side.Run({"json.set", "k", "$", JsonZeros(100'001)});
  refuses({"json.del", "k", "$[*,*,*,*,*]"}, "500000 matches");
}

}  // namespace
}  // namespace cartwheel
