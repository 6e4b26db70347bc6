// The texts are those of redis-server 7.4.7.
#include "protocol/double_text.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <limits>

#include "base/random.h"

namespace cartwheel {
namespace {

void ExpectOwnTexts(std::initializer_list<const char*> texts) {
  for (const char* const text : texts) EXPECT_EQ(FormatDouble(std::strtod(text, nullptr)), text);
}

TEST(DoubleText, HasNoMoreDigitsThanItsNumberNeeds) {
  ExpectOwnTexts({"0.1", "93.1", "-2.25", "0.30000000000000004", "3.141592653589793"});
}

TEST(DoubleText, ZerosKeepTheirSignAndNanHasNone) {
  ExpectOwnTexts({"0", "-0", "inf", "-inf", "nan"});
  EXPECT_EQ(FormatDouble(-std::numeric_limits<double>::quiet_NaN()), "nan");
}

TEST(DoubleText, WholeNumbersHaveAllDigitsUpToTwoToThe62) {
  ExpectOwnTexts({"1000000000000000000", "4611686018427387904", "-4611686018427387904",
                  "4611686018427389000", "9223372036854776000"});
}

TEST(DoubleText, ThePlacesOfTheDigitsDecideOnAnExponent) {
  ExpectOwnTexts({"5e+18", "12345678901230000000", "1.23456789013e+19", "0.000001", "1e-7",
                  "-1.5e-6", "0.0012345", "1.2345e-4", "1234.1234567", "1.23451234567e+4",
                  "12345.123456", "1.7976931348623157e+308", "2.2250738585072014e-308", "5e-324"});
}

TEST(DoubleText, HasTheSpareDigitsOfRedis) {
  EXPECT_EQ(FormatDouble(0.81744), "0.8174400000000001");
  EXPECT_EQ(FormatDouble(1e23), "99999999999999990000000");
  EXPECT_EQ(FormatDouble(1701628928.506724), "1.7016289285067241e+9");
}

TEST(DoubleText, ParsesBackToTheSameBits) {
  const auto check = [](uint64_t bits) {
    const auto value = std::bit_cast<double>(bits);
    if (std::isnan(value)) return;
    ASSERT_EQ(std::bit_cast<uint64_t>(std::strtod(FormatDouble(value).c_str(), nullptr)), bits);
  };
  for (uint64_t exponent = 0; exponent < 2048; ++exponent) {
    for (uint64_t step = 0; step < 3; ++step) check((exponent << 52) + step - 1);
  }
  Random random(1);
  for (int i = 0; i < 100'000; ++i) check(random.Next());
}

}  // namespace
}  // namespace cartwheel
