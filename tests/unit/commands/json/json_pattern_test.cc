#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.h"
#include "commands/json/path/pattern.h"

namespace cartwheel {
namespace {

// "yes", "no", or the error.
std::string PatternFinds(std::string_view source, std::string_view text,
                         WorkMeter* meter = nullptr) {
  JsonBudget budget(meter);
  budget.AllowFor(text.size());
  std::string result;
  // This file has no unwinding, so a failure would not destroy a variable inside the work.
  std::optional<JsonPattern> pattern;
  const bool ok = budget.Run([&] {
    result = pattern.emplace(source, &budget).error();
    if (result.empty()) result = pattern->IsFoundIn(text) ? "yes" : "no";
  });
  return ok ? result : budget.error();
}

struct PatternCase {
  std::string source;
  std::string with_match;
  std::string without_match;
};

void ExpectPatterns(std::initializer_list<PatternCase> cases) {
  for (const PatternCase& one : cases) {
    EXPECT_EQ(PatternFinds(one.source, one.with_match), "yes") << one.source;
    EXPECT_EQ(PatternFinds(one.source, one.without_match), "no") << one.source;
  }
}

TEST(JsonPatterns, ClassesKnowAllLetters) {
  ExpectPatterns({{R"(^\w+$)", "JoséMüller_Ольга7", "-"},
                  {R"(^\w+$)", "हिन्दी", "½"},
                  {R"(^\W)", "-", "Ольга"},
                  {R"(\bJos\b)", "Jos é", "José"},
                  {R"(\bJosé\b)", "(José)", "Josée"},
                  {R"(e\b)", "e-", "e\u0301"},
                  {R"(s\B)", "José", "Jos"},
                  {R"(^[^\W\d_]+$)", "हिन्दीé", "é7"},
                  {R"(^[\w\-.]+$)", "é-.", "é,"},
                  {R"(^\d\s\D\S$)", "٣\u00a0éé", "٣ ٣é"},
                  {R"(^\p{L}{1,30}$)", "Ольга", std::string(31, 'a')},
                  {R"(^\pL{1,1000}\p{Greek}$)", "aλ", "λa"},
                  {"(?i)^ольга$", "ОЛЬГА", "Олга"},
                  {R"((?i:é)\p{Lu})", "ÉÉ", "Éé"},
                  {R"(^\w\W\S[\W_]$)", "Ⓐ \u180e-", "Ⓐ \u180e\u200d"},
                  {R"(^\p{Han}+\p{ sc = hira }\p{Uppercase_Letter}$)", "東京ひA", "東、ひA"},
                  {R"((?i)^\p{Greek}\PL[[:upper:]]$)", "µ-\u212a", "µ\u0345k"},
                  {"^[[:alpha:]]$", "e", "é"}});
}

TEST(JsonPatterns, HaveTheSyntaxOfRust) {
  ExpectPatterns({{"a$", "a", "a\n"},
                  {"(?m)^$", "a\n", "a"},
                  {"a.b", "a\rb", "a\nb"},
                  {"(?sU)a.+(?U)b(?-U)c", "a\nbc", "abc"},
                  {R"(^\.+\v\x42\x{e9}\u00e9\U000000e9}$)", "..\vBééé}", "b\vBééé}"},
                  {"^(?P<a1>a)(?<b>b)$", "ab", "ba"},
                  {"^[]:a-][:x:][[:x:]]$", "]x:", "bx:"},
                  {R"(\Aa\b*b\z)", "ab", "abb"},
                  {R"(\<red\>)", "a red door", "bored <reds>"},
                  {R"(\b{start}a\b{end}\b{end-half}-\b{start-half})", "a-", "ba-"},
                  {"^[a-z&&[^aeiou]]{2,900}$", "bcd", "bed"},
                  {R"(^[\w--\d--_]+$)", std::string(10'000, 'a'), "a_"},
                  {R"(^[\w\W]+\n$)", std::string(300'000, '\n'), "a\na"},
                  {"^[^a-c[x-z][^a-y]]$", "d", "y"},
                  {"(?i)^[[:^lower:]&&A-Z0]$", "0", "A"}});
}

// In a document, a wrong pattern matches nothing, as in Redis. One that Redis takes must not do so.
TEST(JsonPatterns, AreWrongOrNotSupported) {
  for (const char* const source :
       {"(",        ")",       "[a",    "*",        "\\",      "(a)\\1",        "(?=a)",
        "(?<!a)b>", "(?)",     "(?ii)", "(*ANY)",   "\\X",     "\\C",           "a{2,1}",
        "\\x{",     "\\x4",    "[b-a]", "(a){2,1}", "\\Qa\\E", "\\101",         "a{,2}",
        "a{",       "[\\w-.]", "[\\<]", "\\é",      "(?<1>a)", "(?<a>a)(?<a>a)"}) {
    JsonBudget budget(nullptr);
    EXPECT_NE(JsonPattern(source, &budget).error(), "") << source;
  }
  for (const char* const source : {"a**", "a++", "(?R)", "(?x)a", "a{1001}", "a{ 2}", "\\p{Age=6}",
                                   "\\p{Xan}", "\\p{^L}", "(?i)\\p{Lu}", "[a~~b]", "[a&&]"})
    EXPECT_TRUE(PatternFinds(source, "").starts_with("ERR in a regular expression")) << source;
}

TEST(JsonPatterns, GroupsTakeEachCount) {
  ExpectPatterns(
      {{R"(^(\w|\.|-){1,1000}$)", std::string(1000, '-'), std::string(100, '-') + "!"},
       {R"(^(\b\w+\b\s*){1,150}$)", "hello world", "hello world!"},
       {R"(^((\w+ ?){1,20}\.){1,50}$)", "a b.c.", "a b.c"},
       {"^((a|b){300}c){2}(?i:(d){300,})$",
        std::string(300, 'a') + "c" + std::string(300, 'b') + "c" + std::string(301, 'D'),
        std::string(300, 'a') + "c" + std::string(299, 'b') + "c" + std::string(301, 'D')},
       {"((a{999}){999}){999}|b", "b", "a"},
       {"(a|^){0}b", "xb", "xa"}});
}

TEST(JsonPatterns, NestedRepeatsGetAnAnswer) {
  const std::string letters(1000, 'a');
  ExpectPatterns({{"(a+)+$", letters, letters + "!"},
                  {R"(^(\w+\s?)*$)", letters, letters + "!"},
                  {R"(^(\w+){30}$)", letters, letters + "!"},
                  {"(a+){2,30}$", letters, letters + "!"},
                  {"^(a|a|aa)*$", letters, letters + "!"},
                  {"a.*a.*a.+[bc]", letters + "b", letters},
                  {R"(\w+[!?])", std::string(1'000'000, 'a') + "!", std::string(1'000'000, 'a')}});
}

TEST(JsonPatterns, WorkAndMemoryHaveBounds) {
  EXPECT_NE(PatternFinds("a{1,1000}[bc]", std::string(1'000'000, 'a')).find("too many steps"),
            std::string::npos);
  EXPECT_NE(PatternFinds("^(a|b)*$", std::string(1'000'000, 'a')).find("too long"),
            std::string::npos);
  const std::string all = R"([\x{100}-\x{10ffff}])";
  EXPECT_EQ(PatternFinds("(?i)" + all + all + all, ""),
            "ERR the ranges of a regular expression are too wide for (?i)");
  for (const int groups : {5, 400}) {
    std::string source;
    for (int i = 0; i < groups; ++i) source += "(ab){999}";
    EXPECT_TRUE(PatternFinds(source, "").starts_with("ERR a regular expression is too large"));
  }
}

TEST(JsonPatterns, ALongMatchPauses) {
  constexpr uint64_t kSliceWork = 1'000'000;
  WorkMeter* meter = nullptr;
  std::string result;
  Fiber fiber([&] { result = PatternFinds(".*[bc]", std::string(400'000, 'a') + "b", meter); });
  WorkMeter sliced(kSliceWork, &fiber);
  meter = &sliced;
  int slices = 0;
  for (; !fiber.done(); ++slices) fiber.Resume();
  EXPECT_EQ(result, "yes");
  EXPECT_GT(slices, 10);
}

// The ends of all matches of a random pattern, as bits, for each start in one short text.
struct PatternModel {
  std::string source;
  std::vector<uint32_t> ends;

  uint32_t After(uint32_t starts) const {
    uint32_t all = 0;
    for (size_t at = 0; at < ends.size(); ++at) all |= (starts >> at & 1) != 0 ? ends[at] : 0;
    return all;
  }
};

PatternModel DrawRepeated(const PatternModel& one, Random* random) {
  constexpr std::tuple<std::string_view, int, int> kRepeats[] = {
      {"", 1, 1},    {"", 1, 1},      {"*", 0, 20},    {"+", 1, 20}, {"?", 0, 1},
      {"{2}", 2, 2}, {"{2,}", 2, 20}, {"{0,2}", 0, 2}, {"{0}", 0, 0}};
  const auto [spelling, least, most] = kRepeats[random->Below(std::size(kRepeats))];
  PatternModel all{one.source + std::string(spelling), std::vector<uint32_t>(one.ends.size())};
  for (size_t at = 0; at < one.ends.size(); ++at) {
    uint32_t reached = 1U << at;
    for (int count = 0; count <= most; ++count, reached = one.After(reached))
      all.ends[at] |= count >= least ? reached : 0;
  }
  return all;
}

PatternModel DrawPattern(std::string_view text, int depth, Random* random) {
  PatternModel model;
  if (depth == 0 || random->Below(4) == 0) {
    model.source = std::string(1, "ab.^$"[random->Below(5)]);
    for (size_t at = 0; at <= text.size(); ++at) {
      const char symbol = model.source.front();
      const bool stays = (symbol == '^' && at == 0) || (symbol == '$' && at == text.size());
      const bool passes = at < text.size() && (symbol == '.' || symbol == text[at]);
      model.ends.push_back((stays ? 1U : 0U) << at | (passes ? 2U : 0U) << at);
    }
    return DrawRepeated(model, random);
  }
  const PatternModel first = DrawPattern(text, depth - 1, random);
  const PatternModel second = DrawPattern(text, depth - 1, random);
  const bool is_choice = random->Below(3) == 0;
  model.source = first.source + (is_choice ? "|" : "") + second.source;
  for (size_t at = 0; at <= text.size(); ++at) {
    model.ends.push_back(is_choice ? first.ends[at] | second.ends[at]
                                   : second.After(first.ends[at]));
  }
  if (!is_choice && random->Below(2) == 0) return model;
  model.source = "(" + model.source + ")";
  return DrawRepeated(model, random);
}

TEST(JsonPatterns, EndingAttemptsAtJoinsLosesNoMatch) {
  Random random(1);
  for (int round = 0; round < 20'000; ++round) {
    std::string text(random.Below(7), 'a');
    std::ranges::generate(text, [&] { return "ab"[random.Below(2)]; });
    const PatternModel model = DrawPattern(text, 3, &random);
    const bool is_whole = round % 2 == 0;
    const uint32_t ends = is_whole ? model.ends[0] >> text.size() : model.After(UINT32_MAX);
    const std::string source = is_whole ? "^" + model.source + "$" : model.source;
    ASSERT_EQ(PatternFinds(source, text), ends != 0 ? "yes" : "no") << source << " in " << text;
  }
}

}  // namespace
}  // namespace cartwheel
