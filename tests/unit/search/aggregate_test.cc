#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "search/aggregate/pipeline.h"

namespace cartwheel::aggregate {
namespace {

using Lines = std::vector<std::string>;

std::string Printed(const Value& value) {
  if (value.type != Value::Type::kList) return value.exists() ? value.AsText() : "nil";
  std::string text = "[";
  for (const Value& element : value.list) text += Printed(element) + ";";
  return text + "]";
}

std::string ValueOfExpression(const std::string& text) {
  const auto expression = ParseExpression(text, [](std::string_view name) {
    return name == "unknown" ? std::nullopt : std::optional<size_t>(name == "n" ? 0 : 1);
  });
  if (!expression) return expression.error();
  Evaluation evaluation;
  const Value value = Evaluate(*expression, {Value::Text("12")}, &evaluation);
  return evaluation.error.empty() ? Printed(value) : evaluation.error;
}

// Feeds the documents in rounds, and works in slices, both of random sizes. A row is a line.
Lines Aggregated(const std::string& steps, std::vector<Document> documents, uint64_t seed = 1) {
  const auto definition =
      ParseIndexDefinition(SplitAt("i SCHEMA n NUMERIC m NUMERIC t TAG s TAG SORTABLE", " "));
  auto plan = PlanAggregation(definition.value(), SplitAt(steps, " "));
  if (!plan) return {plan.error()};
  Pipeline pipeline(*std::move(plan));
  Random random(seed);
  Lines lines;
  Row row;
  for (auto next = documents.begin();;) {
    uint64_t work = 1 + random.Below(3000);
    const Pipeline::State state = pipeline.Next(&work, &row);
    if (state == Pipeline::State::kFailed) return {pipeline.error()};
    if (state == Pipeline::State::kEnd) return lines;
    if (state == Pipeline::State::kHungry) {
      const auto end = next + std::min(documents.end() - next, ptrdiff_t(1 + random.Below(9)));
      pipeline.Feed({next, end}, documents.size(), end == documents.end());
      next = end;
    } else if (state == Pipeline::State::kRow) {
      std::string& line = lines.emplace_back();
      pipeline.Show(row, [&line](std::string_view name, const Value& value) {
        line += fmt::format("{}={} ", name, Printed(value));
      });
    }
  }
}

TEST(Aggregate, ExpressionsHaveTheirValues) {
  const std::pair<const char*, const char*> cases[] = {
      {"1+2*3-4/8", "6.5"},
      {"10-2-3", "5"},
      {"2^3^2 + -2^2", "516"},
      {"7 % 4 * 1e+2", "300"},
      {"1/3", "0.333333333333"},
      {"@n * 2", "24"},
      {"@n > 9 && @n < '9'", "1"},
      {"!1 == 2", "1"},
      {"!0 && 0 || 2 >= 2", "1"},
      {"'a' == 1 || NULL == 0", "0"},
      {"exists(@gone) && @gone > 1", "0"},
      {"case(@n, 'it\\'s', 1/0)", "it's"},
      {"format('%s%% %s', ceil(1.2), NULL)", "2% (null)"},
      {"substr(upper('wheels'), -5, -2)", "HEE"},
      {"substr('ab', 1e300, 5)", ""},
      {"split(' a, b;;c ', ',;')", "[a;b;c;]"},
      {"contains('aaa', 'aa') + startswith('ab', 'a') + strlen(@n)", "5"},
      {"day(86401) + floor(log2(9))", "86403"},
      {"sqrt(-1)", "nan"}};
  for (const auto& [text, value] : cases) EXPECT_EQ(ValueOfExpression(text), value) << text;
  std::string chain = "0";
  for (int i = 0; i < 10'000; ++i) chain += "+1";
  EXPECT_EQ(ValueOfExpression(chain), "10000");
}

TEST(Aggregate, ErrorsNameTheirCause) {
  std::string powers = "1";
  for (int i = 0; i < 200; ++i) powers += "^1";
  const std::pair<std::string, const char*> expressions[] = {
      {"1/(@n-12)", "divides by zero"},
      {"1%0", "divides by zero"},
      {std::string(9999, '('), "too deep"},
      {std::string(9999, '!'), "too deep"},
      {std::string(9999, '-'), "too deep"},
      {powers, "too deep"},
      {"@gone", "lacks the property 'gone'"},
      {"@unknown", "'unknown' is not loaded"},
      {"'a'+1", "needs a number, but has 'a'"},
      {"1 2", "an operator at offset 2"},
      {"'a", "closing quote"},
      {"nope(1)", "'nope' is not supported"},
      {"abs()", "too few"},
      {"format('%d', 1)", "only %s"}};
  for (const auto& [text, cause] : expressions)
    EXPECT_NE(ValueOfExpression(text).find(cause), std::string::npos) << ValueOfExpression(text);
  const std::pair<const char*, const char*> steps[] = {
      {"* GROUPBY 1 @t SORTBY 1 @n", "'@n' is not loaded"},
      {"* GROUPBY 1 @t LOAD 1 @n", "before the first GROUPBY"},
      {"* GROUPBY 2 @t @t", "twice"},
      {"* GROUPBY 0 REDUCE SUM 0", "number of arguments"},
      {"* GROUPBY 0 REDUCE HLL 1 @t", "'HLL' is not supported"},
      {"* LOAD 2 @t", "fewer than 2"},
      {"* LIMIT 0 -1", "LIMIT needs a number"}};
  for (const auto& [text, cause] : steps)
    EXPECT_NE(Aggregated(text, {}).at(0).find(cause), std::string::npos) << text;
}

TEST(Aggregate, OnlyHeldRowsCountAgainstTheMemory) {
  std::vector<Document> documents;
  documents.reserve(70);
  for (int i = 0; i < 70; ++i)
    documents.push_back({"k", 0, {{"t", std::to_string(i) + std::string(1 << 20, 'x')}}});
  for (const char* steps :
       {"* GROUPBY 1 @t", "* SORTBY 1 @t MAX 99", "* GROUPBY 0 REDUCE COUNT_DISTINCT 1 @t"})
    EXPECT_NE(Aggregated(steps, documents).at(0).find("64 MiB"), std::string::npos) << steps;
  EXPECT_EQ(Aggregated("* SORTBY 1 @t MAX 2", documents).size(), 2);
}

TEST(Aggregate, NanWinsNoSortAndNoReducer) {
  const std::vector<Document> two = {{"a", 0, {{"n", "-1"}}}, {"b", 0, {{"n", "9"}}}};
  EXPECT_EQ(Aggregated("* APPLY sqrt(@n) AS x GROUPBY 0 REDUCE MAX 1 @x AS y", two), Lines{"y=3 "});
  EXPECT_EQ(Aggregated("* APPLY sqrt(@n) AS x GROUPBY 1 @x SORTBY 2 @x DESC", two),
            (Lines{"x=3 ", "x=nan "}));
}

TEST(Aggregate, TheListsOfARowGiveABoundedNumberOfGroups) {
  std::string pieces = "a";
  for (int i = 0; i < 999; ++i) pieces += ",a";
  EXPECT_NE(Aggregated("* APPLY split(@t) AS a APPLY @a AS b GROUPBY 2 @a @b",
                       {{"k", 0, {{"t", pieces}}}})
                .at(0)
                .find("100000 groups"),
            std::string::npos);
}

TEST(Aggregate, PropertiesHaveTheFormsOfRedis) {
  const std::vector<Document> two = {{"a", 0, {{"s", "Red"}, {"n", "1.50"}, {"t", "x,y"}}}, {"b"}};
  EXPECT_EQ(Aggregated("* GROUPBY 1 @s REDUCE SUM 1 @n", two),
            (Lines{"s=nil __generated_aliassumn=nan ", "s=red __generated_aliassumn=1.5 "}));
  EXPECT_EQ(Aggregated("* LOAD 4 @s @__key AS id", two), (Lines{"s=Red id=a ", "id=b "}));
  EXPECT_EQ(Aggregated("* LOAD * LIMIT 0 1 APPLY 1 AS t", two), (Lines{"t=1 s=Red n=1.50 "}));
  EXPECT_EQ(
      Aggregated("* FILTER exists(@t) APPLY split(@t) AS a APPLY @a AS b GROUPBY 2 @a @b", two),
      (Lines{"a=x b=x ", "a=x b=y ", "a=y b=x ", "a=y b=y "}));
  EXPECT_EQ(Aggregated("* SORTBY 1 @n", std::vector<Document>(11)).size(), 10);
}

// The reference works on integers, and shares no code with the pipeline. -1 is a missing `m`.
struct Part {
  std::string key;
  int n = 0;
  int m = 0;
  std::string t;
};

std::string ReferenceGroup(const std::string& tag, const std::vector<Part>& parts) {
  int sum = 0;
  int least = INT32_MAX;
  int most = INT32_MIN;
  std::set<int> distinct;
  const Part* first = parts.data();
  for (const Part& part : parts) {
    sum += part.n;
    least = std::min(least, part.n);
    most = std::max(most, part.n);
    if (part.m >= 0) distinct.insert(part.m);
    if (part.m > first->m) first = &part;
  }
  std::string list;
  for (const int m : distinct) list += fmt::format("{};", m);
  return fmt::format("t={} c={} sum={} lo={} hi={} avg={:.12g} d={} l=[{}] f={} ", tag,
                     parts.size(), sum, least, most, sum / static_cast<double>(parts.size()),
                     distinct.size(), list, first->key);
}

TEST(Aggregate, RandomPipelinesAgreeWithAPlainReference) {
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    Random random(seed);
    const auto draw = [&random](uint64_t below) { return static_cast<int>(random.Below(below)); };
    std::vector<Part> parts(random.Below(60));
    std::vector<Document> documents;
    for (Part& part : parts) {
      part = {fmt::format("k{}", documents.size()), draw(40) - 20, draw(12) - 1,
              std::string(1, static_cast<char>('a' + draw(5)))};
      documents.push_back({part.key, 0, {{"n", std::to_string(part.n)}, {"t", part.t}}});
      if (part.m >= 0) documents.back().contents.emplace_back("m", std::to_string(part.m));
    }
    std::string steps = "* LOAD 4 @__key @n @m @t";
    for (int left = draw(4); left > 0; --left) {
      const int a = draw(7) - 3;
      const int b = draw(12);
      if (draw(2) == 0) {
        steps += fmt::format(" APPLY @n*{}-case(exists(@m),@m,{}) AS n", a, b);
        for (Part& part : parts) part.n = part.n * a - (part.m >= 0 ? part.m : b);
      } else {
        steps += fmt::format(" FILTER @n>={}||@t!='b'&&exists(@m)&&!(@m>{})", a, b);
        std::erase_if(parts, [&](const Part& part) {
          return part.n < a && (part.t == "b" || part.m < 0 || part.m > b);
        });
      }
    }
    std::vector<std::pair<int, std::string>> ranked;  // the lines, with what they are sorted by
    const int sign = draw(2) == 0 ? 1 : -1;
    const char* const direction = sign == 1 ? "ASC" : "DESC";
    if (draw(2) == 0) {
      steps += fmt::format(
          " GROUPBY 1 @t REDUCE COUNT 0 AS c REDUCE SUM 1 @n AS sum REDUCE MIN 1 @n AS lo REDUCE "
          "MAX 1 @n AS hi REDUCE AVG 1 @n AS avg REDUCE COUNT_DISTINCT 1 @m AS d REDUCE TOLIST 1 "
          "@m AS l REDUCE FIRST_VALUE 4 @__key BY @m DESC AS f SORTBY 2 @c {}",
          direction);
      std::map<std::string, std::vector<Part>> groups;
      for (const Part& part : parts) groups[part.t].push_back(part);
      for (const auto& [tag, members] : groups)
        ranked.emplace_back(sign * static_cast<int>(members.size()), ReferenceGroup(tag, members));
    } else {
      steps += fmt::format(" SORTBY 2 @m {}", direction);
      for (const Part& part : parts) {
        const std::string m = part.m >= 0 ? fmt::format("m={} ", part.m) : "";
        ranked.emplace_back(part.m >= 0 ? sign * part.m : INT32_MAX,
                            fmt::format("__key={} n={} {}t={} ", part.key, part.n, m, part.t));
      }
    }
    std::ranges::stable_sort(ranked, {}, &std::pair<int, std::string>::first);
    const size_t offset = random.Below(3);
    const size_t count = random.Below(40);
    steps += fmt::format(" LIMIT {} {}", offset, count);
    Lines expected;
    for (size_t i = offset; i < std::min(ranked.size(), offset + count); ++i)
      expected.push_back(ranked[i].second);
    ASSERT_EQ(Aggregated(steps, documents, seed), expected) << seed << ": " << steps;
  }
}

}  // namespace
}  // namespace cartwheel::aggregate
