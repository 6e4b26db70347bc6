// SETBIT, BITFIELD and BITOP.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

TEST(BitProgramsTest, SetBitAnswersTheOldBitAndWritesOnlyAChange) {
  Expect(Apply({"setbit", "k", "9", "0"}, {}), Number(0), One("\0\0"s));
  Expect(Apply({"setbit", "k", "1", "0"}, Holding("\x40")), Number(1), One("\0"s));
  Expect(Apply({"setbit", "k", "1", "1"}, Holding("\x40")), Number(1), kLeft);
}

TEST(BitProgramsTest, SetBitEndsAtTheLongestValue) {
  const std::string error = ErrorLine("ERR bit offset is not an integer or out of range");
  EXPECT_EQ(Apply({"setbit", "k", "511", "1"}, {}).bytes().size(), kMaxValue);
  Expect(Apply({"setbit", "k", "512", "1"}, {}), error, kLeft);
  Expect(Apply({"setbit", "k", "-1", "1"}, {}), error, kLeft);
}

TEST(BitProgramsTest, BitfieldTakesItsStepsInOrder) {
  Expect(Apply({"bitfield", "k",      "SET", "u8",  "0",   "200",      "OVERFLOW",
                "FAIL",     "INCRBY", "u8",  "0",   "100", "OVERFLOW", "WRAP",
                "INCRBY",   "u8",     "0",   "100", "GET", "u8",       "0"},
               Holding("\x01", kWall + 9)),
         "*4\r\n:1\r\n$-1\r\n:44\r\n:44\r\n", One("\x2c", kWall + 9));
}

TEST(BitProgramsTest, ARefusedBitfieldStepMakesRoomNevertheless) {
  const Words refused = {"bitfield", "k", "OVERFLOW", "FAIL", "SET", "u8", "8", "256"};
  Expect(Apply(refused, {}), "*1\r\n$-1\r\n", One("\0\0"s));
  Expect(Apply(refused, Holding("abc")), "*1\r\n$-1\r\n", kLeft);
}

TEST(BitProgramsTest, AnArgumentThatIsWrongBehindGoodStepsWritesNothing) {
  Expect(Apply({"bitfield", "k", "SET", "u8", "0", "200", "SET", "u8", "0", "x"}, Holding("a")),
         ErrorLine(kNotAnInteger), kLeft);
}

TEST(BitProgramsTest, BitOpWritesTheDestinationAlone) {
  KeyRunner runner({{"to", Holding("old", kWall + 9)}, {"a", Holding("\x0f")}, {"b", Object()}});
  EXPECT_EQ(runner.Run({"bitop", "NOT", "to", "a"}), Number(1));
  EXPECT_EQ(runner.WrittenTo("to"), One("\xf0"));
  EXPECT_EQ(runner.Run({"bitop", "AND", "to", "b"}), Number(0));
  EXPECT_EQ(runner.WrittenTo("to"), kRemoved);
  EXPECT_EQ(runner.WrittenTo("a"), kLeft);
}

}  // namespace
}  // namespace cartwheel
