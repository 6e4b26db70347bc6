#include "protocol/skim.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/random.h"
#include "protocol/request_parser.h"

namespace cartwheel {
namespace {

TEST(Skim, FindsTheKeysOfWholeCommands) {
  const std::string get = "*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
  const std::string both = get + "*3\r\n$3\r\nSET\r\n$10\r\nsecond key\r\n$0\r\n\r\n";
  std::array<std::string_view, 2> keys;
  for (size_t length = 0; length < both.size(); ++length) {
    EXPECT_EQ(SkimKeys(both.substr(0, length), keys), length < get.size() ? 0U : 1U) << length;
  }
  const std::string three = both + get;
  ASSERT_EQ(SkimKeys(three, keys), 2U);
  EXPECT_EQ(keys[0], "a");
  EXPECT_EQ(keys[1], "second key");
}

TEST(Skim, StopsAtAnythingUnusual) {
  std::array<std::string_view, 2> keys;
  for (const char* input : {"GET a\r\n", "*1\r\n$4\r\nPING\r\n", "*-1\r\n",
                            "*2\r\n$-1\r\n$1\r\na\r\n", "*2\r\n$18446744073709551615\r\n"}) {
    EXPECT_EQ(SkimKeys(input, keys), 0U) << input;
  }
}

std::string CommandToSkim(Random* random) {
  const uint64_t words = 1 + random->Below(12);
  std::string command = "*" + std::to_string(words) + "\r\n";
  for (uint64_t i = 0; i < words; ++i) {
    const size_t bytes = random->Below(random->Chance(1, 10) ? 200 : 12);
    command += "$" + std::to_string(bytes) + "\r\n" + std::string(bytes, "a\r\n$"[i % 4]) + "\r\n";
  }
  return command;
}

TEST(Skim, TakesACommandOnlyWhenItIsWhole) {
  Random random(1);
  for (int round = 0; round < 100; ++round) {
    const std::string command = CommandToSkim(&random);
    std::vector<std::string_view> words = {"earlier"};
    for (size_t length = 0; length < command.size(); ++length) {
      // No spare byte hides a read beyond the end.
      const std::vector<char> part(command.data(), command.data() + length);
      ASSERT_EQ(SkimCommand({part.data(), length}, &words), 0U) << length << " of " << command;
      ASSERT_EQ(words.size(), 1U);
    }
    EXPECT_EQ(SkimCommand(command, &words), command.size());
  }
}

TEST(Skim, TakesOnlyWhatTheParserTakesAlike) {
  constexpr std::string_view kDamage = "*$\r\n0019-+ a";
  Random random(2);
  int taken = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string input = CommandToSkim(&random);
    input += CommandToSkim(&random);
    for (uint64_t left = random.Below(3); left > 0; --left) {
      const size_t at = random.Below(std::min<size_t>(input.size(), 40));
      const size_t removed = random.Below(2);
      input.replace(at, removed, kDamage.substr(random.Below(kDamage.size()), 1));
    }
    std::vector<std::string_view> words;
    const size_t bytes = SkimCommand(input, &words);
    ASSERT_EQ(words.empty(), bytes == 0) << input;
    if (bytes == 0) continue;
    ++taken;
    RequestParser parser(ParserLimits{});
    std::ranges::copy(input, parser.Prepare().begin());
    parser.Commit(input.size());
    ASSERT_EQ(parser.Next(), RequestParser::Outcome::kCommand) << input;
    ASSERT_TRUE(std::ranges::equal(parser.arguments(), words)) << input;
    ASSERT_EQ(parser.rest(), input.substr(bytes)) << input;
  }
  EXPECT_GT(taken, 5000);
}

}  // namespace
}  // namespace cartwheel
