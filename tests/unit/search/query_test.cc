#include <gtest/gtest.h>

#include "tests/unit/search/indexed_keys.h"

namespace cartwheel {
namespace {

// The keys, or the error.
std::string KeysOf(IndexedKeys* keys, const std::string& query, std::string_view options = "") {
  IndexedKeys::Strings words = {query, "NOCONTENT", "DIALECT", "2"};
  for (const std::string_view word : SplitAt(options, " ")) words.emplace_back(word);
  auto page = keys->Search(words);
  std::ranges::sort(page.keys);
  for (const std::string& key : page.keys) page.error += key;
  return page.error;
}

std::string NestedIds(int count) {
  std::string query = std::string(count, '(') + "@g:{none}";
  for (int i = 0; i < count; ++i) query += fmt::format(" | @g:{{{}}})", count - i);
  return query;
}

class QuerySpellingTest : public testing::Test {
 protected:
  QuerySpellingTest() {
    keys_.Run({"hset", "a", "t", "covid-19 vaccines", "g", "zh-CN,7", "n", "1", "p", "10,10"});
    keys_.Run({"hset", "b", "t", "covid vaccine 3.14", "g", "NYC,'tis", "n", "2", "p", "20,20"});
    keys_.Run({"hset", "c", "t", "\\-19 covid\\-19", "u", "vaccine", "g", "corp\\ada", "n", "3"});
    keys_.Run({"hset", "d", "t", "", "g", "say \"x\"|y,"});
    keys_.Run({"hset", "e", "u", "14 or 3"});
  }
  IndexedKeys keys_{
      "i SCHEMA t TEXT INDEXEMPTY INDEXMISSING u TEXT WITHSUFFIXTRIE g TAG INDEXEMPTY "
      "n NUMERIC INDEXMISSING p GEO INDEXMISSING"};
};

TEST_F(QuerySpellingTest, FindsWhatTheQuerySays) {
  const char* const cases[][3] = {{"covid-19", "", "ac"},
                                  {"-covid-19", "", "bde"},
                                  {"covid-vaccine", "", ""},
                                  {"-19", "", "c"},
                                  {"- 19", "", "bcde"},
                                  {"3.14", "", "b"},
                                  {"@g:{'NYC'}", "", "b"},
                                  {"@g:{'tis}", "", "b"},
                                  {"@g:{'zh-'* | *\"yc\"}", "", "ab"},
                                  {R"(@g:{"corp\ada"})", "", "c"},
                                  {R"(@g:{corp\\ada})", "", "c"},
                                  {R"(@g:{"say \"x\"|y"})", "", "d"},
                                  {"@g:{$p}", "PARAMS 2 p zh\\-CN", "a"},
                                  {"@g:{$p}", "PARAMS 2 p zh-CN", "a"},
                                  {"@g:{$p*}", "PARAMS 2 p zh\\-", "a"},
                                  {"@g:{$p}", "PARAMS 2 p corp\\ada", "c"},
                                  {"$p*", "PARAMS 2 p covid\\-", "c"},
                                  {"\"vacc\"*", "", "abc"},
                                  {"*'cines'", "", "a"},
                                  {"@g:*", "", "abcd"},
                                  {"-@n:*", "", "de"},
                                  {"@t:*", "WITHSCORES", "abcd"},
                                  {"@u|t:vaccine", "", "abc"},
                                  {"@n:[2]", "", "b"},
                                  {"@n>2 | @n<2", "", "ac"},
                                  {"@n >= 2 @n<=$p", "PARAMS 2 p 2", "b"},
                                  {"@n==1", "", "a"},
                                  {"@n!=1", "", "bcde"},
                                  {"@n>-inf", "", "abc"},
                                  {"@g:{\"\"}", "", "d"},
                                  {"@t:''", "", "d"},
                                  {"\"\"", "", "d"},
                                  {"@t:%z%", "", "b"},
                                  {"ismissing(@t)", "", "e"},
                                  {"(ismissing(@p)) -(ismissing(@n))", "", "c"},
                                  {"vaccines", "VERBATIM", "a"},
                                  {"vaccine", "INFIELDS 1 u WITHCOUNT TIMEOUT 0", "c"},
                                  {"*", "FILTER n (1 +inf FILTER n -inf 2", "b"},
                                  {"vaccine|the", "GEOFILTER p 10 10 5 km", "a"},
                                  {"the", "FILTER n 1 3", ""}};
  for (const auto& [query, options, expected] : cases)
    EXPECT_EQ(KeysOf(&keys_, query, options), expected) << query << " " << options;
}

TEST_F(QuerySpellingTest, TheListOfMissingFieldsFollowsWrites) {
  keys_.Run({"hdel", "a", "n"});
  keys_.Run({"hset", "d", "n", "4"});
  keys_.Run({"hdel", "e", "u"});
  EXPECT_EQ(KeysOf(&keys_, "ismissing(@n)"), "a");
}

TEST_F(QuerySpellingTest, ALongChainOfAlternativesBecomesOneList) {
  for (const char* const dialect : {"DIALECT 1", "DIALECT 2"}) {
    EXPECT_EQ(KeysOf(&keys_, NestedIds(3000), dialect), "a");
    EXPECT_EQ(KeysOf(&keys_, "(((@n:[1]|@n:[2]) @g:{nyc})|@n:[3])", dialect), "bc");
  }
  EXPECT_EQ(keys_.Parse({NestedIds(3000)}).value().query->root.children.size(), 1U);
}

TEST(QueryLanguageTest, StemsByTheLanguageOfTheIndexOrOfTheQuery) {
  IndexedKeys keys("i LANGUAGE German SCHEMA t TEXT");
  keys.Run({"hset", "a", "t", "Kinder"});
  EXPECT_EQ(KeysOf(&keys, "kindern"), "a");
  EXPECT_EQ(KeysOf(&keys, "kindern", "LANGUAGE english"), "");
}

TEST(QueryJsonTest, OnlyAPathWithoutAMatchIsMissing) {
  IndexedKeys keys("i ON JSON SCHEMA $.g AS g TAG INDEXMISSING INDEXEMPTY");
  keys.Run({"json.set", "a", "$", R"({"g":null})"});
  keys.Run({"json.set", "b", "$", R"({"g":[]})"});
  keys.Run({"json.set", "c", "$", R"({"g":[" x ",""]})"});
  keys.Run({"json.set", "d", "$", R"({"h":1})"});
  EXPECT_EQ(KeysOf(&keys, "ismissing(@g)"), "d");
  EXPECT_EQ(KeysOf(&keys, R"(@g:{""} @g:{" x "})"), "c");
}

std::string ManyOf(std::string_view text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

TEST(LargeDocumentTest, MembersOutsideTheSchemaHideNothing) {
  std::string schema = "i ON JSON SCHEMA $.l[?@.n==$.want].g AS filtered TAG $.a.f0 AS again TAG";
  std::string members = R"("photo":")" + std::string(2 << 20, 'Q') + '"';
  for (int i = 0; i < 20; ++i) {
    schema += fmt::format(" $.f{0} AS f{0} TAG $.a.f{0} AS a{0} TAG $.l[*].f{0} AS l{0} TAG", i);
    if (i != 5) members += fmt::format(R"(,"f{0}":"x{0}")", i);
  }
  IndexedKeys keys(schema);
  keys.Run({"json.set", "a", "$",
            fmt::format(R"({{{0},"want":1,"a":{{{0}}},"l":[{{{0},"n":1,"g":"y"}}]}})", members)});
  EXPECT_EQ(KeysOf(&keys, "@f19:{x19} @a7:{x7} @l19:{x19} @again:{x0} @filtered:{y} -@a5:*"), "a");
  keys.Run({"json.set", "a", "$.a.f5", "\"new\""});
  keys.Run({"json.del", "a", "$.f19"});
  EXPECT_EQ(KeysOf(&keys, "@a5:{new} -@f19:*"), "a");
  const auto page = keys.Search({"*", "RETURN", "6", "f1", "f2", "f3", "f5", "a4", "a5"});
  EXPECT_EQ(page.found.at(0).contents.size(), 5U) << page.found.at(0).error;
}

TEST(LargeDocumentTest, LongTextsKeepTheirWordsAndTheirOrder) {
  IndexedKeys keys(
      "i ON JSON SCHEMA $.t AS t TEXT $.n AS n NUMERIC $.u AS u TEXT $.m AS m TAG INDEXMISSING");
  keys.Run({"json.set", "a", "$",
            fmt::format(R"({{"t":["first","{0} last wheels","after"],"n":1,"u":"{0} end"}})",
                        ManyOf("red of cart ", 20'000))});
  EXPECT_EQ(KeysOf(&keys, R"(@t:(first wheel after "cart last") @n:[1] @u:end ismissing(@m))"),
            "a");
  EXPECT_EQ(KeysOf(&keys, R"("wheels after" | "red red" | "cart cart" | @t:end)"), "");
  EXPECT_EQ(keys.index.counts().failed, 0U);
}

TEST(LargeDocumentTest, PastItsBoundsADocumentStaysAndCountsAsAFailure) {
  const std::string cases[][3] = {{"t", ManyOf("x ", 1'100'000) + "late", "@t:"},
                                  {"g", ManyOf("x,", 100'001) + "late", "@g:"}};
  for (const auto& [field, value, scope] : cases) {
    IndexedKeys keys("i SCHEMA t TEXT g TAG h TAG n NUMERIC");
    keys.Run({"hset", "a", field, value, "h", "y", "n", "1"});
    const auto finds = [&keys, at = scope](const std::string& word) {
      std::string query = at;
      at == "@g:" ? query.append("{").append(word).append("}") : query.append(word);
      return KeysOf(&keys, query.append(" @h:{y} @n:[1]"));
    };
    EXPECT_EQ(finds("x"), "a");
    EXPECT_EQ(finds("late"), "");
    EXPECT_EQ(keys.index.counts().failed, 1U);
    EXPECT_NE(keys.index.counts().last_failure.find("only in part"), std::string::npos);
    keys.Run({"hdel", "a", field});
    EXPECT_EQ(keys.index.counts().failed, 0U);
  }
}

}  // namespace
}  // namespace cartwheel
