#include "base/glob.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/random.h"

namespace cartwheel {
namespace {

bool GlobMatches(std::string_view pattern, std::string_view text, bool ignore_case = false) {
  GlobBudget budget;
  budget.Add(INT64_MAX / 2);
  return budget.Matches(pattern, text, ignore_case);
}

bool GlobMatchesIgnoringCase(std::string_view pattern, std::string_view text) {
  return GlobMatches(pattern, text, true);
}

TEST(GlobTest, LiteralsMatchThemselvesOnly) {
  EXPECT_TRUE(GlobMatches("hello", "hello"));
  EXPECT_FALSE(GlobMatches("hello", "hell"));
  EXPECT_FALSE(GlobMatches("hello", "hello!"));
  EXPECT_TRUE(GlobMatches("", ""));
  EXPECT_FALSE(GlobMatches("", "a"));
  EXPECT_FALSE(GlobMatches("Hello", "hello"));
}

TEST(GlobTest, StarTakesAnyRun) {
  EXPECT_TRUE(GlobMatches("*", ""));
  EXPECT_TRUE(GlobMatches("**", "abc"));
  EXPECT_TRUE(GlobMatches("h*llo", "hllo"));
  EXPECT_TRUE(GlobMatches("h*llo", "heeeello"));
  EXPECT_TRUE(GlobMatches("*:1:*", "user:2:1:9"));
  EXPECT_TRUE(GlobMatches("a*b*c", "aXbYbZc"));
  EXPECT_FALSE(GlobMatches("a*b*c", "aXbYbZ"));
  EXPECT_FALSE(GlobMatches("*a", "ab"));
}

TEST(GlobTest, QuestionMarkTakesOneByte) {
  EXPECT_TRUE(GlobMatches("h?llo", "hallo"));
  EXPECT_FALSE(GlobMatches("h?llo", "hllo"));
  EXPECT_FALSE(GlobMatches("?", ""));
}

TEST(GlobTest, Classes) {
  EXPECT_TRUE(GlobMatches("h[ae]llo", "hallo"));
  EXPECT_FALSE(GlobMatches("h[ae]llo", "hillo"));
  EXPECT_TRUE(GlobMatches("h[^e]llo", "hallo"));
  EXPECT_FALSE(GlobMatches("h[^e]llo", "hello"));
  EXPECT_TRUE(GlobMatches("h[a-c]llo", "hbllo"));
  EXPECT_TRUE(GlobMatches("h[c-a]llo", "hbllo"));
  EXPECT_FALSE(GlobMatches("h[a-c]llo", "hdllo"));
  EXPECT_TRUE(GlobMatches("[\\]]", "]"));
  EXPECT_TRUE(GlobMatches("[a\\-z]", "-"));
  EXPECT_FALSE(GlobMatches("[a\\-z]", "m"));
}

TEST(GlobTest, AnOpenClassEndsWithThePattern) {
  EXPECT_TRUE(GlobMatches("[abc", "b"));
  EXPECT_FALSE(GlobMatches("[abc", "d"));
  EXPECT_FALSE(GlobMatches("[", "a"));
  EXPECT_TRUE(GlobMatches("[^", "a"));
  EXPECT_TRUE(GlobMatches("[a-", "-"));
  // The ']' is the end of a range here, as Redis reads it.
  EXPECT_TRUE(GlobMatches("[a-]", "^"));
}

TEST(GlobTest, Escapes) {
  EXPECT_TRUE(GlobMatches("\\*", "*"));
  EXPECT_FALSE(GlobMatches("\\*", "a"));
  EXPECT_TRUE(GlobMatches("a\\?b", "a?b"));
  EXPECT_TRUE(GlobMatches("a\\", "a\\"));
}

TEST(GlobTest, BytesAboveAsciiAreUnsigned) {
  EXPECT_TRUE(GlobMatches("[a-\xff]", "\xc3"));
  EXPECT_TRUE(GlobMatches(std::string("\0*", 2), std::string("\0x", 2)));
}

TEST(GlobTest, IgnoringCase) {
  EXPECT_TRUE(GlobMatchesIgnoringCase("MaxMem*", "maxmemory-policy"));
  EXPECT_TRUE(GlobMatchesIgnoringCase("[A-C]x", "bX"));
  EXPECT_FALSE(GlobMatchesIgnoringCase("[A-C]x", "dX"));
}

TEST(GlobTest, AThousandStarsAreTheMost) {
  const auto pattern = [](int stars) {
    std::string text;
    for (int i = 0; i < stars; ++i) text += "*?";
    return text;
  };
  const std::string text(3000, 'a');
  EXPECT_TRUE(GlobMatches(pattern(1000), text));
  EXPECT_FALSE(GlobMatches(pattern(1001), text));
  // Adjacent stars count as one, and a final star does not count.
  EXPECT_TRUE(GlobMatches(std::string(5000, '*') + "a", text));
  EXPECT_TRUE(GlobMatches(pattern(1000) + "*", text));
}

// Redis's rules once more, in the simplest way: '*' tries every rest of the text.
bool ElementFits(std::string_view* pattern, char c) {
  const char element = pattern->front();
  pattern->remove_prefix(1);
  if (element == '?') return true;
  if (element == '\\' && !pattern->empty()) {
    const bool same = pattern->front() == c;
    pattern->remove_prefix(1);
    return same;
  }
  if (element != '[') return element == c;
  const bool negated = pattern->starts_with('^');
  if (negated) pattern->remove_prefix(1);
  bool found = false;
  while (!pattern->empty() && pattern->front() != ']') {
    if (pattern->size() >= 2 && pattern->front() == '\\') {
      found |= (*pattern)[1] == c;
      pattern->remove_prefix(2);
    } else if (pattern->size() >= 3 && (*pattern)[1] == '-') {
      const auto [low, high] = std::minmax({(*pattern)[0], (*pattern)[2]});
      found |= c >= low && c <= high;
      pattern->remove_prefix(3);
    } else {
      found |= pattern->front() == c;
      pattern->remove_prefix(1);
    }
  }
  if (!pattern->empty()) pattern->remove_prefix(1);
  return found != negated;
}

bool SlowlyMatches(std::string_view pattern, std::string_view text) {
  if (pattern.empty()) return text.empty();
  if (pattern.front() == '*') {
    for (size_t taken = 0; taken <= text.size(); ++taken) {
      if (SlowlyMatches(pattern.substr(1), text.substr(taken))) return true;
    }
    return false;
  }
  return !text.empty() && ElementFits(&pattern, text.front()) &&
         SlowlyMatches(pattern, text.substr(1));
}

std::string RandomText(Random* random, std::string_view letters, uint64_t most) {
  std::string text;
  for (uint64_t left = random->Below(most + 1); left > 0; --left) {
    text += letters[random->Below(letters.size())];
  }
  return text;
}

TEST(GlobTest, RandomPatternsMatchWhatTheRulesSay) {
  Random random(5);
  int matches = 0;
  for (int round = 0; round < 300'000; ++round) {
    const bool simple = round % 2 == 0;  // so that long ones match now and then
    const std::string pattern = RandomText(&random, simple ? "aab**?" : "abc**?[]^-\\", 9);
    const std::string text = RandomText(&random, simple ? "ab" : "abc]^-", 9);
    const bool expected = SlowlyMatches(pattern, text);
    ASSERT_EQ(GlobMatches(pattern, text), expected) << pattern << " " << text;
    GlobMatch slices(pattern, text);
    GlobMatch::Outcome outcome = GlobMatch::Outcome::kUndecided;
    while (outcome == GlobMatch::Outcome::kUndecided) {
      int64_t steps = 1;
      outcome = slices.Go(&steps);
    }
    ASSERT_EQ(outcome == GlobMatch::Outcome::kMatches, expected) << pattern << " " << text;
    matches += expected ? 1 : 0;
  }
  EXPECT_GT(matches, 30'000);
}

// The test counts steps, not time. A slow matcher would take minutes for 100,000 such texts.
TEST(GlobTest, LongLettersAfterAStarAreFoundInOnePass) {
  const std::string text(64 << 10, 'a');
  const std::string half(32 << 10, 'a');
  for (const std::string& pattern : {"*" + half + "b", "*" + half + "b*", "*" + half + "*b"}) {
    int64_t steps = 1 << 20;
    EXPECT_EQ(GlobMatch(pattern, text).Go(&steps), GlobMatch::Outcome::kDiffers);
    EXPECT_GT(steps, 0);
  }
}

TEST(GlobTest, ALongMatchCanBeInterrupted) {
  const std::string text(64 << 10, 'a');
  const std::string pattern = "*?" + std::string(32 << 10, 'a') + "b";
  int64_t steps = 1 << 20;
  EXPECT_EQ(GlobMatch(pattern, text).Go(&steps), GlobMatch::Outcome::kUndecided);
  EXPECT_GT(steps, -(1 << 17));
}

TEST(GlobTest, ManyStarsEndSoon) {
  std::string pattern;
  for (int i = 0; i < 200; ++i) pattern += "a*";
  pattern += "b";
  EXPECT_FALSE(GlobMatches(pattern, std::string(20000, 'a')));
}

}  // namespace
}  // namespace cartwheel
