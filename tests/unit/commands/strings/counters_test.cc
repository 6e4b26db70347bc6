#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

constexpr char kMost[] = "9223372036854775807";
constexpr char kLeast[] = "-9223372036854775808";

TEST(CounterProgramsTest, TheNewestVersionIsWhatACommandSees) {
  const Object object = Siblings("5", "40");
  ASSERT_EQ(object.siblings.size(), 2U);
  Expect(Apply({"incrby", "k", "2"}, object), Number(42),
         Versions{{0, std::string("42")}, {0, std::string("5")}});
}

TEST(CounterProgramsTest, IncrementsCountFromZeroAndKeepTheTtl) {
  Expect(Apply({"incrby", "k", "-3"}, {}), Number(-3), One("-3"));
  Expect(Apply({"incrby", "k", "5"}, Holding("37", kWall + 9)), Number(42), One("42", kWall + 9));
  Expect(Apply({"incr", "k"}, Holding("1")), Number(2), One("2"));
  Expect(Apply({"decr", "k"}, Holding("1")), Number(0), One("0"));
  Expect(Apply({"decrby", "k", "4"}, Holding("1")), Number(-3), One("-3"));
}

TEST(CounterProgramsTest, OnlyIntegersCount) {
  for (const char* text : {"", "x", " 1", "1 ", "01", "+1", "-0", "1.5", "9223372036854775808"}) {
    Expect(Apply({"incr", "k"}, Holding(text)), ErrorLine(kNotAnInteger), kLeft);
    Expect(Apply({"incrby", "k", text}, Holding("1")), ErrorLine(kNotAnInteger), kLeft);
    Expect(Apply({"decrby", "k", text}, Holding("1")), ErrorLine(kNotAnInteger), kLeft);
  }
}

TEST(CounterProgramsTest, NothingOverflows) {
  const std::string error = ErrorLine("ERR increment or decrement would overflow");
  Expect(Apply({"incr", "k"}, Holding(kMost)), error, kLeft);
  Expect(Apply({"decr", "k"}, Holding(kLeast)), error, kLeft);
  EXPECT_EQ(Apply({"incrby", "k", kMost}, {}).reply, Number(INT64_MAX));
  EXPECT_EQ(Apply({"incrby", "k", kLeast}, {}).reply, Number(INT64_MIN));
  Expect(Apply({"decrby", "k", kLeast}, {}), ErrorLine("ERR decrement would overflow"), kLeft);
}

TEST(CounterProgramsTest, IncrByFloatKeepsTheExpiryAndAnswersWhatItWrote) {
  Expect(Apply({"incrbyfloat", "k", "1.5"}, Holding("3.0e3", kWall + 9)), Bulk("3001.5"),
         One("3001.5", kWall + 9));
  Expect(Apply({"incrbyfloat", "k", "0.1"}, {}), Bulk("0.1"), One("0.1"));
}

TEST(CounterProgramsTest, IncrExStaysWithinItsBounds) {
  const auto pair = [](int64_t sum, int64_t applied) {
    return "*2\r\n" + Number(sum) + Number(applied);
  };
  Expect(Apply({"increx", "k", "px", "9"}, {}), pair(1, 1), One("1", kWall + 9));
  Expect(Apply({"increx", "k", "px", "5", "enx"}, Holding("1", kWall + 9)), pair(2, 1),
         One("2", kWall + 9));
  Expect(Apply({"increx", "k", "ubound", "8", "px", "5"}, Holding("8")), pair(8, 0), kLeft);
  Expect(Apply({"increx", "k", "ubound", "3", "saturate", "persist"}, Holding("8", kWall + 9)),
         pair(3, -5), One("3"));
  Expect(Apply({"increx", "k", "byint", kMost, "saturate"}, Holding("1")),
         pair(INT64_MAX, INT64_MAX - 1), One(kMost));
  Expect(Apply({"increx", "k", "lbound", "0", "saturate"}, Holding(kLeast)),
         ErrorLine("ERR applied increment would overflow"), kLeft);
}

TEST(CounterProgramsTest, IncrByFloatRefusesWhatIsNoNumber) {
  const std::string no_float = ErrorLine("ERR value is not a valid float");
  const std::string infinite = ErrorLine("ERR increment would produce NaN or Infinity");
  Expect(Apply({"incrbyfloat", "k", "1"}, Holding("abc")), no_float, kLeft);
  Expect(Apply({"incrbyfloat", "k", "abc"}, Holding("1")), no_float, kLeft);
  Expect(Apply({"incrbyfloat", "k", "inf"}, Holding("1")), infinite, kLeft);
  Expect(Apply({"incrbyfloat", "k", "-inf"}, Holding("inf")), infinite, kLeft);
}

}  // namespace
}  // namespace cartwheel
