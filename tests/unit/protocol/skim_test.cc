#include "protocol/skim.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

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

}  // namespace
}  // namespace cartwheel
