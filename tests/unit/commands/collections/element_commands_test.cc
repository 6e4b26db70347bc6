#include "commands/collections/element_commands.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

using Names = std::multiset<std::string>;

void AddMembers(KeyRunner* keys, size_t count) {
  for (size_t i = 0; i < count; ++i) keys->Run({"sadd", "s", "m" + std::to_string(i)});
}

struct Page {
  std::string cursor;
  Names names;
};
Page Scan(KeyRunner* keys, const std::string& cursor, std::string_view count) {
  auto bulks = BulksIn(keys->Run({"sscan", "s", cursor, "count", count}));
  return {bulks[0], Names(bulks.begin() + 1, bulks.end())};
}

TEST(ElementCommandsTest, PagesShowEachElementOnce) {
  KeyRunner keys({{"s", {}}});
  AddMembers(&keys, 1000);
  Names shown;
  size_t pages = 0;
  std::string cursor = "0";
  do {
    const Page page = Scan(&keys, cursor, "30");
    EXPECT_LE(page.names.size(), 30u);
    EXPECT_LT(std::stoull(page.cursor), uint64_t{1} << 53);  // a double holds it
    shown.insert(page.names.begin(), page.names.end());
    cursor = page.cursor;
    // Members that come and go do not disturb the others.
    keys.Run({"srem", "s", "x" + std::to_string(pages)});
    keys.Run({"sadd", "s", "x" + std::to_string(++pages)});
  } while (cursor != "0");
  EXPECT_GE(pages, 34u);
  for (int i = 0; i < 1000; ++i) EXPECT_EQ(shown.count("m" + std::to_string(i)), 1u);
}

TEST(ElementCommandsTest, ElementsOfOneCursorBelongToOnePage) {
  KeyRunner keys({{"s", {}}});
  AddMembers(&keys, 600);
  // The first 53 bits of their hashes are the same.
  keys.Run({"sadd", "s", "192e4597e4a9ce", "1a5226bdf6a022"});
  std::string cursor = "0";
  Names shown;
  do {
    const Page page = Scan(&keys, cursor, "1");
    EXPECT_EQ(page.names.size(), 1u + page.names.count("192e4597e4a9ce"));
    shown.insert(page.names.begin(), page.names.end());
    cursor = page.cursor;
  } while (cursor != "0");
  EXPECT_EQ(shown.size(), 602u);
}

TEST(ElementCommandsTest, ASmallCollectionIsOnePage) {
  KeyRunner keys({{"s", {}}});
  AddMembers(&keys, 512);
  EXPECT_EQ(Scan(&keys, "0", "1").names.size(), 512u);
  keys.Run({"sadd", "s", "one more"});
  EXPECT_EQ(Scan(&keys, "0", "1").names.size(), 1u);
  EXPECT_EQ(Scan(&keys, "0", "9223372036854775807").names.size(), 513u);
}

TEST(ElementCommandsTest, ASmallCollectionOfLargeElementsIsNot) {
  KeyRunner keys({{"s", {}}});
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    keys.Run({"sadd", "s", std::string(10'000, letter)});
  }
  EXPECT_EQ(Scan(&keys, "0", "1").names.size(), 7u);
}

TEST(ElementCommandsTest, AnyCursorIsAPlace) {
  KeyRunner keys({{"s", {}}});
  AddMembers(&keys, 600);
  const size_t behind = Scan(&keys, "4503599627370496", "1000").names.size();  // the middle
  EXPECT_GT(behind, 200u);
  EXPECT_LT(behind, 400u);
  EXPECT_EQ(Scan(&keys, "18446744073709551615", "1000").cursor, "0");
}

TEST(ElementCommandsTest, ScanOptionsAreThoseOfRedis) {
  KeyRunner keys({{"h", {}}, {"none", {}}, {"text", Holding("x")}});
  keys.Run({"hset", "h", "abc", "1", "b", "abc"});
  const std::string nothing = "*2\r\n$1\r\n0\r\n*0\r\n";
  const std::string found = "*2\r\n$1\r\n0\r\n*2\r\n$3\r\nabc\r\n$1\r\n1\r\n";
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "match", "a*"}), found);
  EXPECT_EQ(keys.Run({"hscan", "h", " +00", "match", "b", "MATCH", "a??"}), found);
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "match", "1"}), nothing);
  for (const std::string_view cursor : {"x", "", " ", "-1", "1x", "18446744073709551616"}) {
    EXPECT_EQ(keys.Run({"hscan", "h", cursor}), ErrorLine("ERR invalid cursor")) << cursor;
  }
  const std::string syntax = ErrorLine("ERR syntax error");
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "count"}), syntax);
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "count", "0"}), syntax);
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "count", "x"}), ErrorLine(kNotAnInteger));
  EXPECT_EQ(keys.Run({"hscan", "h", "0", "type", "hash"}), syntax);
  EXPECT_EQ(keys.Run({"hscan", "none", "0", "type", "hash"}), nothing);
  EXPECT_EQ(keys.Run({"hscan", "text", "0", "count"}), ErrorLine(kWrongType));
}

TEST(ElementCommandsTest, APatternThatTakesLongEndsThePage) {
  KeyRunner keys({{"s", {}}});
  const std::string pattern = "*" + std::string(500, '?') + "b";
  for (const char letter : {'b', 'c', 'd'}) {
    keys.Run({"sadd", "s", std::string(10'000, 'a') + letter});
  }
  Names shown;
  std::string cursor = "0";
  for (int pages = 1; pages == 1 || cursor != "0"; ++pages) {
    const auto bulks = BulksIn(keys.Run({"sscan", "s", cursor, "match", pattern}));
    cursor = bulks[0];
    shown.insert(bulks.begin() + 1, bulks.end());
    ASSERT_EQ(cursor == "0", pages == 3);
  }
  EXPECT_EQ(shown.size(), 1u);
}

TEST(ElementCommandsTest, APatternMayNotStopTheNode) {
  KeyRunner keys({{"s", {}}});
  keys.Run({"sadd", "s", std::string(200'000, 'a')});
  EXPECT_EQ(keys.Run({"sscan", "s", "0", "match", "*" + std::string(5000, '?') + "b"}),
            ErrorLine("ERR it takes too long to look for this pattern"));
}

TEST(ElementCommandsTest, AllChoicesAreEquallyLikely) {
  Random random(1);
  std::map<std::vector<size_t>, int> chosen;
  for (int i = 0; i < 10'000; ++i) ++chosen[ChooseRanks(2, 5, &random)];
  EXPECT_EQ(chosen.size(), 10u);
  for (const auto& [ranks, times] : chosen) {
    EXPECT_LT(ranks[0], ranks[1]);
    EXPECT_NEAR(times, 1000, 150);
  }
  EXPECT_EQ(ChooseRanks(3, 3, &random), (std::vector<size_t>{0, 1, 2}));
  EXPECT_TRUE(ChooseRanks(0, 3, &random).empty());
}

// How often each member comes when a command is given again and again.
std::map<std::string, int> Counted(KeyRunner* keys, const Words& words, int times) {
  std::map<std::string, int> counted;
  for (int i = 0; i < times; ++i) {
    for (const std::string& name : BulksIn(keys->Run(words))) ++counted[name];
  }
  return counted;
}

TEST(ElementCommandsTest, EachElementIsShownAsOften) {
  KeyRunner keys({{"s", {}}});
  keys.Run({"sadd", "s", "a", "b", "c", "d", "e"});
  for (const auto& [count, times] :
       {std::pair("1", 5000), std::pair("3", 1667), std::pair("-5", 1000), std::pair("-1200", 4)}) {
    const auto counted = Counted(&keys, {"srandmember", "s", count}, times);
    EXPECT_EQ(counted.size(), 5u) << count;
    for (const auto& [name, often] : counted) EXPECT_NEAR(often, 1000, 150) << count << " " << name;
  }
  const auto counted = Counted(&keys, {"srandmember", "s"}, 5000);
  EXPECT_EQ(counted.size(), 5u);
  for (const auto& [name, often] : counted) EXPECT_NEAR(often, 1000, 150) << name;
}

TEST(ElementCommandsTest, RepeatedElementsComeInTheOrderOfTheirDraws) {
  KeyRunner keys({{"s", {}}});
  AddMembers(&keys, 100);
  const auto shown = BulksIn(keys.Run({"srandmember", "s", "-1500"}));
  EXPECT_EQ(shown.size(), 1500u);
  EXPECT_GT(std::set<std::string>(shown.begin(), shown.begin() + 10).size(), 5u);
}

TEST(ElementCommandsTest, ManyRepetitionsAreRefused) {
  KeyRunner keys({{"h", {}}, {"none", {}}});
  keys.Run({"hset", "h", "a", std::string(1 << 20, 'x')});
  EXPECT_EQ(keys.Run({"hrandfield", "h", "-10000001"}), ErrorLine("ERR value is out of range"));
  EXPECT_EQ(keys.Run({"hrandfield", "none", "-10000001"}), "*0\r\n");
}

}  // namespace
}  // namespace cartwheel
