#include "storage/counter/amount.h"

#include <gtest/gtest.h>

#include <string>

namespace cartwheel {
namespace {

TEST(Amount, ReadsAndWritesDecimals) {
  for (const std::string text : {"0", "7", "-7", "0.5", "-0.5", "12.00000000000000001",
                                 "9223372036854775807", "-9223372036854775808"}) {
    const auto amount = ParseAmount(text);
    ASSERT_TRUE(amount.has_value()) << text;
    EXPECT_EQ(FormatAmount(*amount), text);
  }
  EXPECT_EQ(ParseAmount("1.50"), ParseAmount("1.5"));
}

TEST(Amount, TakesEverySpellingAndRounds) {
  const auto shown = [](std::string_view text) { return FormatAmount(ParseAmount(text).value()); };
  EXPECT_EQ(shown("5.0e3"), "5000");
  EXPECT_EQ(shown("1E-05"), "0.00001");
  EXPECT_EQ(shown("+.5"), "0.5");
  EXPECT_EQ(shown("1e-300"), "0");
  EXPECT_EQ(shown("0.009000000000000001"), "0.009");
  EXPECT_EQ(shown("-0.999999999999999995"), "-1");
}

TEST(Amount, RefusesWhatItCannotAddUp) {
  for (const std::string text :
       {"", "-", ".", " 1", "1e", "e3", "1e19", "1e999", "0x1", "inf", "--1", "9223372036854775808",
        "9223372036854775807.1", "-9223372036854775809", "1.2.3"}) {
    EXPECT_FALSE(ParseAmount(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace cartwheel
