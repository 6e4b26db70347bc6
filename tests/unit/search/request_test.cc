#include <gtest/gtest.h>

#include "base/hash.h"
#include "tests/unit/search/indexed_keys.h"
#include "tests/unit/search/reference.h"

namespace cartwheel {
namespace {

// The keys with their contents, or the error. $v is the vector (1, 0, 0).
std::string Asked(IndexedKeys* keys, const std::string& query,
                  std::string_view options = "NOCONTENT") {
  IndexedKeys::Strings words = {query, "PARAMS", "2", "v", search_reference::BytesOf({1, 0, 0})};
  for (const std::string_view word : SplitAt(options, " ")) words.emplace_back(word);
  const auto page = keys->Search(words);
  std::string text = page.error;
  for (const FoundDocument& found : page.found) {
    text += found.hit.key + found.error;
    for (const auto& [name, value] : found.contents) text += fmt::format("<{}={}>", name, value);
  }
  return text;
}

std::string Repeated(std::string_view text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

class SearchRequestTest : public testing::Test {
 protected:
  SearchRequestTest() {
    using search_reference::BytesOf;
    keys_.Run({"hset", "a", "t", "Beautiful stories of children", "g", "Mushroom Head,x", "n", "1",
               "m.c", "Ab", "v", BytesOf({0, 2, 0})});
    keys_.Run({"hset", "b", "t", "a butterfly's story", "u", "stories e\\-mail", "g", "", "n", "-0",
               "v", BytesOf({3, 4, 0})});
    keys_.Run({"hset", "c", "t", R"({\"kind\"\:\"Größe\"})", "m.c", "ab", "hidden", "5"});
  }
  IndexedKeys keys_{
      "i SCHEMA t TEXT SORTABLE u TEXT NOSTEM g TAG m.c TAG CASESENSITIVE n NUMERIC "
      "hidden NUMERIC NOINDEX p GEO v VECTOR HNSW 8 TYPE FLOAT32 DIM 3 DISTANCE_METRIC COSINE M "
      "16"};
};

TEST_F(SearchRequestTest, UnderstandsWhatClientsSend) {
  const char* const cases[][2] = {
      {"( (@g:{mushroom\\ head}) | (-@n:[(-1 +inf]) )", "ac"},
      {"@t:\"stories of children\"", "a"},
      {"@t:(\"children stories\")", ""},
      {"@t:\"story\"", "b"},
      {"butterfly's", "b"},
      {"@g:{Mush*}", "a"},
      {"@g:{*head}", "a"},
      {"@g:{ *room* | y }", "a"},
      {"@t:%buterfy%", ""},
      {"@t:(%%buterfy%%)", "b"},
      {"%grose%", ""},
      {"%%grose%%", "c"},
      {"@t:(GRÖßE|none)", "c"},
      {"@m.c:{Ab}", "a"},
      {"@m\\.c:({Ab}|{ab})", "ac"},
      {"@u:story", ""},
      {"e\\-mail", "b"},
      {"mail", ""},
      {"the", ""},
      {"(@t:(the)) (@g:{x})", "a"},
      {"(*) (@g:{x})", "a"},
      {"@g:{x} @t:beautiful @n:[1 +inf]", "a"},
      {"@n:[0 0]", "b"},
      {"@n:[2 0]", ""},
      {"* => [KNN 5 @v $v EF_RUNTIME 10 AS d]", "ba"},
      {"@t:stor* @n:[1 1] => [KNN 1 @v $v]", "a"},
      {"*=>[KNN 0 @v $v]", ""},
      {"(@v:[VECTOR_RANGE 0.5 $v]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.1} (@n:[0 1]))", "b"}};
  for (const auto& [query, expected] : cases) {
    EXPECT_EQ(Asked(&keys_, query), expected) << query;
    EXPECT_EQ(Asked(&keys_, query, "RETURN 0 DIALECT 2"), expected) << query;
  }
}

TEST_F(SearchRequestTest, DialectsBindDifferently) {
  const char* const cases[][3] = {{"-children story", "bc", "b"},
                                  {"-@g:{x} story", "bc", "b"},
                                  {"-children|kind", "b", "bc"},
                                  {"-children -kind", "b", "b"},
                                  {"-children \"story\"", "b", "b"},
                                  {"(@t:'children beauty')", "a", ""},
                                  {"(@t:'beautiful stories')", "a", "a"},
                                  {"(@t:'butter*')", "b", ""},
                                  {"(@t:'*ldr*')", "a", ""},
                                  {"@u:\"none\"|kind", "", "c"},
                                  {"@u:stories butter*", "b", "b"},
                                  {"@u:stories butterfly", "", "b"},
                                  {"kind | \"children\" story", "a", "ac"}};
  for (const auto& [query, first, second] : cases) {
    EXPECT_EQ(Asked(&keys_, query), first) << query;
    EXPECT_EQ(Asked(&keys_, query, "NOCONTENT DIALECT 2"), second) << query;
  }
}

TEST_F(SearchRequestTest, ParametersStayData) {
  EXPECT_EQ(Asked(&keys_, "@g:{$a} @t:$b @n:[-$c $c]", "RETURN 0 PARAMS 6 a X b story c 1"), "a");
  for (const std::string value : {"x|y", "*", "x}|@g:{x", "stor*", "-none", "the"}) {
    EXPECT_EQ(Asked(&keys_, "@g:{$a}", "PARAMS 2 a " + value), "") << value;
    EXPECT_EQ(Asked(&keys_, "@n:[0 1] @t:$a", "PARAMS 2 a " + value), "") << value;
  }
}

TEST_F(SearchRequestTest, SortsAndReturns) {
  EXPECT_EQ(Asked(&keys_, "*", "NOCONTENT SORTBY t"), "bac");
  EXPECT_EQ(Asked(&keys_, "*", "NOCONTENT SORTBY g DESC"), "abc");
  EXPECT_EQ(Asked(&keys_, "*", "SORTBY hidden RETURN 4 n AS x none"), "ca<x=1>b<x=-0>");
  EXPECT_EQ(Asked(&keys_, "*=>[KNN 1 @v $v]", "RETURN 1 __v_score"), "b<__v_score=0.399999976158>");
  EXPECT_EQ(Asked(&keys_, "*=>[KNN 2 @v $v AS d]", "SORTBY d DESC LIMIT 0 1 RETURN 1 d"), "a<d=1>");
  keys_.Run({"hset", "d", "z", "1", "n", "7", "y", "2"});
  EXPECT_EQ(Asked(&keys_, "@n:[7 7]", ""), "d<z=1><n=7><y=2>");
  keys_.Run({"hset", "d", "z", std::string(21 << 20, 'x')});
  EXPECT_TRUE(Asked(&keys_, "@n:[7 7]", "").starts_with("dERR the contents of 'd' are too large"));
}

TEST_F(SearchRequestTest, AnErrorNamesItsCause) {
  const std::string tall = Repeated("(", 200) + "@n:[0]" + Repeated(" @n:[1]|@n:[2])", 200);
  const std::string cases[][3] = {{"*", "SCORER DISMAX", "'DISMAX' is not"},
                                  {"*", "HIGHLIGHT", "'HIGHLIGHT'"},
                                  {"*", "LIMIT 1000001 2", "0 to 1000000"},
                                  {"*", "LIMIT -1 2", "LIMIT needs"},
                                  {"*", "RETURN 3 a", "RETURN has fewer"},
                                  {"*", "SORTBY v", "SORTBY needs"},
                                  {"*", "DIALECT 3", "DIALECT"},
                                  {"*", "LANGUAGE x", "language 'x'"},
                                  {"*", "FILTER n 1 x", "no number, in FILTER"},
                                  {"*", "FILTER g 1 2", "to be NUMERIC"},
                                  {"*", "GEOFILTER p 0 0 1", "missing after '1'"},
                                  {"*", "INFIELDS 1 n", "to be TEXT"},
                                  {"*", "TIMEOUT -1", "TIMEOUT needs"},
                                  {"@g>=0", "", "to be NUMERIC"},
                                  {"@n=0", "", "'=0' is not"},
                                  {"@t|g:x", "", "to be TEXT"},
                                  {"@n:[(0]", "", "two bounds"},
                                  {"@v:*", "", "KNN or"},
                                  {"@g:{\"x}", "", "closing quote"},
                                  {"@g:{}", "", "expected a tag"},
                                  {"@g:{\"\"}", "", "INDEXEMPTY"},
                                  {"@t:\"\"", "", "INDEXEMPTY"},
                                  {tall, "DIALECT 2", "too deep"},
                                  {"@p:[0 0 inf yards]", "", "km"},
                                  {"", "", "Syntax error"},
                                  {"(a", "", "expected )"},
                                  {"\"beautiful sto*\"", "", "Syntax error"},
                                  {"x ~", "", "Syntax error"},
                                  {"x=>{$weight:-2}", "", "$weight needs"},
                                  {"@x:y", "", "Unknown field 'x'"},
                                  {"@n:{x}", "", "to be TAG"},
                                  {"@hidden:[1 2]", "", "NOINDEX"},
                                  {"@n:[1 nan]", "", "no number"},
                                  {"@p:[0 90 1 m]", "", "latitude"},
                                  {"$x", "", "parameter 'x'"},
                                  {"x ismissing(@n)", "", "INDEXMISSING"},
                                  {"*=>[KNN 1 @v $w]", "PARAMS 2 w abc", "has 3 bytes"},
                                  {Repeated("(", 60000), "", "too deep"},
                                  {Repeated("-", 60000), "", "too deep"},
                                  {Repeated("x ", 1000), "", "too many"},
                                  {Repeated("x", 70000), "", "too long"}};
  for (const auto& [query, options, cause] : cases) {
    const std::string error = Asked(&keys_, query, options);
    EXPECT_NE(error.find(cause), std::string::npos) << cause << " is not in " << error;
  }
}

TEST_F(SearchRequestTest, CountsDocumentsThatCannotBeIndexed) {
  const std::string cases[][2] = {
      {"n", "x"}, {"p", "1"}, {"p", "0,89"}, {"v", "abc"}, {"v", Repeated("\xff", 12)}};
  for (const auto& [field, value] : cases) {
    keys_.Run({"hset", "a", field, value});
    EXPECT_EQ(Asked(&keys_, "*"), "bc");
    EXPECT_EQ(keys_.index.counts().failed, 1U);
    EXPECT_NE(keys_.index.counts().last_failure.find("'" + field + "'"), std::string::npos);
    keys_.Run({"hdel", "a", field});
    EXPECT_EQ(Asked(&keys_, "*"), "abc");
    EXPECT_EQ(keys_.index.counts().failed, 0U);
  }
}

TEST_F(SearchRequestTest, AReadingEndsWithAFieldOrTheKey) {
  keys_.Run({"pexpireat", "a", "900"});
  keys_.Run({"hpexpireat", "a", "500", "FIELDS", "1", "n"});
  for (const int64_t at_ms : {500, 900}) {
    EXPECT_EQ(Asked(&keys_, "@g:{x}"), "a");
    EXPECT_EQ(keys_.index.FirstToExpire().value().until_ms, at_ms);
    keys_.view.wall_ms = at_ms;
    keys_.Read("a");
    EXPECT_EQ(Asked(&keys_, "@n:[1 1]"), "");
  }
  EXPECT_EQ(Asked(&keys_, "*"), "bc");
  EXPECT_FALSE(keys_.index.FirstToExpire());
}

TEST_F(SearchRequestTest, AFlushEndsOnlyEarlierFields) {
  keys_.sides["a"].clock = 3 << 20;
  keys_.Run({"hset", "a", "n", "4"});
  keys_.view.flushed_before = 2 << 20;
  for (const char* key : {"b", "c", "a"}) keys_.Read(key);
  EXPECT_EQ(Asked(&keys_, "*", ""), "a<n=4>");
}

TEST_F(SearchRequestTest, AConcurrentStringHidesAHashUntilItExpires) {
  MergeInto(&keys_.sides["a"].object, DeltaOf({}, {.dot = {{2, 1}, 1},
                                                   .time = 2 << 20,
                                                   .operation = 1,
                                                   .expires_at_ms = 500,
                                                   .bytes = {}}));
  keys_.Read("a");
  EXPECT_EQ(Asked(&keys_, "*"), "bc");
  keys_.view.wall_ms = keys_.index.FirstToExpire().value().until_ms;
  keys_.Read("a");
  EXPECT_EQ(Asked(&keys_, "*"), "abc");
}

TEST(SearchJsonTest, APathMayHaveSeveralValues) {
  IndexedKeys keys(
      "i ON JSON STOPWORDS 0 SCHEMA $.t[*] AS t TEXT $..n AS n NUMERIC $.g AS g "
      "TAG $.v[*] AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP");
  keys.Run({"json.set", "a", "$", R"({"t":["the\nHäuser","x"],"n":[1,9],"g":[true,"p,q",null]})"});
  keys.Run({"json.set", "a", "$.v", "[[1,0,0],[3,0,0]]"});
  keys.Run({"json.set", "b", "$", R"({"o":{"n":5}})"});
  keys.Run({"json.set", "c", "$", R"({"n":"5"})"});
  keys.Run({"hset", "d", "n", "5"});
  EXPECT_EQ(keys.index.counts().failed, 1U);
  EXPECT_EQ(Asked(&keys, "häuser @n:[9 9] @g:{true} @g:{p\\,q}"), "a");
  EXPECT_EQ(Asked(&keys, "\"häuser x\""), "");
  EXPECT_EQ(Asked(&keys, "@n:[2 8]", ""), R"(b<$={"o":{"n":5}}>)");
  EXPECT_EQ(Asked(&keys, "the", "RETURN 3 t $.n id"), "a<t=the\nHäuser><$.n=[1,9]>");
  EXPECT_EQ(Asked(&keys, "*=>[KNN 3 @v $v AS d]", "RETURN 1 d"), "a<d=-2>");
}

TEST(IndexDefinitionTest, HasAStableStoredForm) {
  const std::string stored = "\1\7\1i\6PREFIX\0011\2p:\6SCHEMA\1g\3TAG";
  EXPECT_EQ(ParseIndexDefinition(SplitAt("i PREFIX 1 p: SCHEMA g TAG", " ")).value()->stored,
            stored);
  const SharedDefinition definition = DecodeIndexDefinition(stored).value();
  EXPECT_EQ(definition->hash, Hash64(stored));
  EXPECT_TRUE(definition->Covers("p:1"));
  EXPECT_FALSE(definition->Covers("p"));
  for (size_t i = 0; i < stored.size(); ++i)
    EXPECT_FALSE(DecodeIndexDefinition(stored.substr(0, i)));
}

TEST(IndexDefinitionTest, AnErrorNamesItsCause) {
  const char* const cases[][2] = {{"i SCHEMA", "one field"},
                                  {"i FILTER x SCHEMA t TEXT", "'FILTER'"},
                                  {"i ON SET", "'SET'"},
                                  {"i SCHEMA t", "after 't'"},
                                  {"i SCHEMA t GEOSHAPE", "'GEOSHAPE'"},
                                  {"i SCHEMA t TEXT PHONETIC dm:en", "PHONETIC"},
                                  {"i SCHEMA t TEXT t TAG", "Duplicate"},
                                  {"i SCHEMA t TAG SEPARATOR ab", "SEPARATOR"},
                                  {"i ON JSON SCHEMA $[ TAG", "JSON path"},
                                  {"i LANGUAGE chinese SCHEMA t TEXT", "language 'chinese'"},
                                  {"i TEMPORARY x SCHEMA t TAG", "TEMPORARY needs"},
                                  {"i SCHEMA t GEO INDEXEMPTY", "TAG or TEXT"},
                                  {"i SCHEMA t TAG NOINDEX INDEXMISSING", "both"},
                                  {"i SCHEMA v VECTOR FLAT 2 TYPE INT8", "'INT8'"},
                                  {"i SCHEMA v VECTOR FLAT 2 DIM 0", "DIM needs"},
                                  {"i SCHEMA v VECTOR FLAT 2 DIM 1", "needs TYPE"}};
  for (const auto& [line, cause] : cases) {
    const auto definition = ParseIndexDefinition(SplitAt(line, " "));
    ASSERT_FALSE(definition) << line;
    EXPECT_NE(definition.error().find(cause), std::string::npos) << definition.error();
  }
}

}  // namespace
}  // namespace cartwheel
