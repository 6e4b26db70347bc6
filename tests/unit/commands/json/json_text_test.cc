#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <cstdlib>

#include "commands/json/path/matcher.h"
#include "commands/json/text/pieces.h"
#include "commands/json/whole.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

using JsonCases = std::initializer_list<std::pair<std::string, std::string>>;

std::string CompactOrError(std::string_view text) {
  const auto compact = CompactJson(text, nullptr);
  return compact ? *compact : compact.error();
}

TEST(JsonText, EachValueHasOneSpelling) {
  const std::string deepest = std::string(128, '[') + "1" + std::string(128, ']');
  for (const auto& [text, compact] :
       JsonCases{{" { \"b\" : [ 1 ,\r\n\ttrue ] , \"a\":null } ", R"({"b":[1,true],"a":null})"},
                 {R"({"a":1, "b":{"c":1,"c":[2]},"\u0061":3})", R"({"a":3,"b":{"c":[2]}})"},
                 {R"("\/\u00e9\ud83d\ude00\u000A\u0000\"")", R"("/é😀\n\u0000\"")"},
                 {"[3.0,1.50,1E2,1e+21,-0,0.000001,1e-999]", "[3.0,1.5,100.0,1e21,-0.0,1e-6,0.0]"},
                 {"[18446744073709551615,100000000000000000000]", "[18446744073709551615,1e20]"},
                 {"-9223372036854775808", "-9223372036854775808"},
                 {deepest, deepest}})
    EXPECT_EQ(CompactOrError(text), compact);
}

TEST(JsonText, AWideObjectLosesItsRepeatedName) {
  std::string members;
  for (int i = 1; i < 300; ++i) members += ",\"" + std::to_string(i) + "\":0";
  EXPECT_EQ(CompactOrError("{\"0\":0" + members + ",\"0\":1}"), "{\"0\":1" + members + "}");
}

TEST(JsonText, AnErrorNamesItsCause) {
  for (const auto& [text, cause] :
       JsonCases{{"", "expected"},
                 {"[1,]", "invalid"},
                 {"{} {}", "expected"},
                 {std::string("1\0", 2), "invalid"},
                 {"\"\xff\"", "UTF-8"},
                 {R"("\udc00")", "escape"},
                 {"1e999", "number"},
                 {"[100000000000000000000,007]", "number"},
                 {std::string(400, '9'), "number"},
                 {std::string(129, '[') + std::string(129, ']'), "128 levels"}})
    EXPECT_NE(CompactOrError(text).find(cause), std::string::npos) << text;
}

TEST(JsonText, AnErrorNamesItsPosition) {
  std::string lines = "[";
  for (int i = 0; i < 50'000; ++i) lines += "1e3,\r\n";
  for (const auto& [text, end] :
       JsonCases{{"{\"a\": 1,\n }", "expected a name in double quotes at line 2 column 2"},
                 {R"(["é\n\u00e9\ud83d\ude00" 1])", "expected ',' or ']' at line 1 column 26"},
                 {R"({"a" 1})", "expected ':' at line 1 column 6"},
                 {"['a']", "double quotes, at line 1 column 2"},
                 {"[true,\n", "expected a value, but the text ends at line 2 column 1"},
                 {R"("a\'")", "wrong escape at line 1 column 3"},
                 {R"("\ud83dabcdef")", "wrong escape at line 1 column 2"},
                 {"\"a\tb\"", "control character without an escape at line 1 column 3"},
                 {"\"Jos\xe9\"", "not UTF-8 at line 1 column 5"},
                 {"[0, -1.e3]", "malformed at line 1 column 5"},
                 {"[0, 1e999]", "out of range at line 1 column 5"},
                 {std::string(200, '['), "nests deeper at line 1 column 129"},
                 {lines + "]", "expected a value at line 50001 column 1"}})
    EXPECT_TRUE(CompactOrError(text).ends_with(end)) << CompactOrError(text);
}

TEST(JsonText, AnErrorNamesAWrongEncoding) {
  for (const auto& [text, cause] : JsonCases{{"\xef\xbb\xbf{}", "byte order mark"},
                                             {std::string("\xff\xfe{\0}\0", 6), "UTF-16"},
                                             {std::string("\xfe\xff\0{\0}", 6), "UTF-16"},
                                             {std::string("{\0}\0", 4), "UTF-16"},
                                             {std::string("\0{\0}", 4), "UTF-16"}})
    EXPECT_NE(CompactOrError(text).find(cause), std::string::npos) << cause;
}

TEST(JsonText, ACutHidesNoFault) {
  EXPECT_TRUE(CheckJsonInPieces(R"({"a":[1,{"b":",]","c":[]} ,2],"d":3})", nullptr, 1));
  for (const char* const text : {"[,1]", "[1,,2]", "[1,]", "[1,2}", "[1,2],[3]", "[1,2][3,4]",
                                 "[[1,2]", R"({"a",1})", R"({"a":1,2})"})
    EXPECT_FALSE(CheckJsonInPieces(text, nullptr, 1)) << text;
}

TEST(JsonText, DoublesKeepTheirBitsAndCopiedOnesAreShortest) {
  Random random(1);
  for (int i = 0; i < 3000; ++i) {
    const auto any = std::bit_cast<double>(random.Next());
    std::string printed;
    AppendJsonDouble(any, &printed);
    EXPECT_TRUE(!std::isfinite(any) || std::strtod(printed.c_str(), nullptr) == any) << printed;
    const auto digits = [&] { return std::to_string(random.Next() >> (24 + random.Below(40))); };
    const std::string decimal = digits() + "." + std::string(random.Below(7), '0') + digits();
    EXPECT_EQ(CompactOrError(decimal), CompactOrError(decimal + "e0"));
  }
}

std::string JsonMatchesOf(std::string_view text) {
  constexpr std::string_view kDocument =
      R"({"l":[0,1,2,3],"o":[{"n":1,"s":"ab"},{"s":"B7","n":2.0},{"s":"ab","n":1},{}],"a\"-":7})";
  const auto path = ParseJsonPath(text);
  if (!path) return path.error();
  JsonBudget budget(nullptr);
  JsonDocument document(nullptr, &budget);
  std::string all;
  const auto add = [&](const JsonNode& node) { all.append(node.part.json).push_back(' '); };
  const bool ok = budget.Run([&] { MatchJsonPath(path->segments, &document, {{kDocument}}, add); });
  return ok ? all.substr(0, all.size() - 1) : budget.error();
}

TEST(JsonPaths, SelectFromAPlainText) {
  for (const auto& [path, matches] :
       JsonCases{{"l[1]", "1"},
                 {".l.[-1]", "3"},
                 {"$.l[4,-5,99999999999999999999]", ""},
                 {"$.l[ 2, 0:2, 2 ]", "2 0 1 2"},
                 {"$.l[-9::2]", "0 2"},
                 {"$.l[::-1]", "3 2 1 0"},
                 {"$.l[9:0:-2]", "3 1"},
                 {"$.l[::0]", ""},
                 {R"($['a"-',"\u0061\"-"])", "7 7"},
                 {"..n", "1 2.0 1"},
                 {"$.o[0].*", "1 \"ab\""},
                 {"$.l[?@<1||@>1&&@!=2]", "0 3"},
                 {"$.l[?(!(@<=1 || @>=3))]", "2"},
                 {"$.o[?(@.n==2)].n", "2.0"},
                 {"$.o[?!@.n]", "{}"},
                 {"$.o[?@.n==@.none]", ""},
                 {"$.o[?@.n<=$.none || @.n>=@.none]", ""},
                 {"$.l[?@.n!=@.none]", "0 1 2 3"},
                 {"$.o[?@<=$.o[0] || @>=$.o[0]]", ""},
                 {"$.l[?false<true && true>=true && null<=null && @<1]", "0"},
                 {R"($.o[?@.s=~"\bab\b"].n)", "1 1"},
                 {"$.o[?@==$.o[0]].n", "1 1"},
                 {"$.o[?@.s<'a'].n", "2.0"},
                 {R"($.o[?(@.s =~ "(?i)^b\d")].n)", "2.0"}})
    EXPECT_EQ(JsonMatchesOf(path), matches) << path;
}

TEST(JsonPaths, ABrokenOneIsAnError) {
  for (const char* const path : {"", "$.", "$..", "$[", "$[]", "$['a]", "$[a]", "$.a b", "$[?1]",
                                 "$[?(@.a]", "$[?@=1]", "$.\xff", "$..[?@=~'(']"})
    EXPECT_TRUE(JsonMatchesOf(path).starts_with("ERR invalid ")) << path;
  EXPECT_TRUE(JsonMatchesOf("$[?" + std::string(60000, '(')).ends_with("nested conditions"));
}

}  // namespace
}  // namespace cartwheel
