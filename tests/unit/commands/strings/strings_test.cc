// SET and its kin, APPEND, SETRANGE.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

TEST(StringProgramsTest, SetIfAbsentWritesOnlyWhereNothingIs) {
  Expect(Apply({"set", "k", "v", "NX", "PX", "5"}, {}), kOk, One("v", kWall + 5));
  Expect(Apply({"set", "k", "v", "NX"}, Holding("old")), kNull, kLeft);
  Expect(Apply({"setnx", "k", "v"}, {}), Number(1), One("v"));
  Expect(Apply({"setnx", "k", "v"}, Holding("old")), Number(0), kLeft);
}

TEST(StringProgramsTest, SetIfPresentWritesOnlyWhereSomethingIs) {
  Expect(Apply({"set", "k", "v", "XX"}, Holding("old")), kOk, One("v"));
  Expect(Apply({"set", "k", "v", "XX"}, {}), kNull, kLeft);
}

TEST(StringProgramsTest, SetGetAnswersTheOldValueWhetherItWroteOrNot) {
  Expect(Apply({"set", "k", "v", "GET"}, Holding("old")), Bulk("old"), One("v"));
  Expect(Apply({"set", "k", "v", "GET"}, {}), kNull, One("v"));
  Expect(Apply({"getset", "k", "v"}, Holding("old")), Bulk("old"), One("v"));
  // Together with NX since 7.0.
  Expect(Apply({"set", "k", "v", "GET", "NX"}, Holding("old")), Bulk("old"), kLeft);
  Expect(Apply({"set", "k", "v", "GET", "NX"}, {}), kNull, One("v"));
}

TEST(StringProgramsTest, SetDropsTheTtlUnlessToldToKeepIt) {
  const Object object = Holding("old", kWall + 500);
  EXPECT_EQ(Apply({"set", "k", "v", "XX"}, object).written, One("v"));
  EXPECT_EQ(Apply({"set", "k", "v", "KEEPTTL"}, object).written, One("v", kWall + 500));
  EXPECT_EQ(Apply({"set", "k", "v", "KEEPTTL"}, {}).written, One("v"));
}

TEST(StringProgramsTest, ExpiredFlushedAndDeletedCountAsAbsent) {
  const Words set = {"set", "k", "v", "NX"};
  EXPECT_EQ(Apply(set, Holding("old", kWall)).written, One("v"));
  EXPECT_EQ(Apply(set, Holding("old"), {kWall, 11}).written, One("v"));
  Object deleted;
  Sibling tombstone = MakeSibling(1, 10, "");
  tombstone.kind = Kind::kTombstone;
  PutInto(&deleted, {}, tombstone);
  EXPECT_EQ(Apply(set, deleted).written, One("v"));
}

TEST(StringProgramsTest, AppendAnswersTheLengthAndKeepsTheTtl) {
  Expect(Apply({"append", "k", "ab"}, {}), Number(2), One("ab"));
  Expect(Apply({"append", "k", "cd"}, Holding("ab", kWall + 7)), Number(4), One("abcd", kWall + 7));
  // An empty append makes the key, as in Redis.
  Expect(Apply({"append", "k", ""}, {}), Number(0), One(""));
}

TEST(StringProgramsTest, AppendIsBounded) {
  const Object object = Holding(std::string(kMaxValue - 1, 'x'));
  EXPECT_EQ(Apply({"append", "k", "y"}, object).reply, Number(kMaxValue));
  Expect(Apply({"append", "k", "yz"}, object), ErrorLine(kValueTooLong), kLeft);
}

TEST(StringProgramsTest, GetDelTakesTheValueAway) {
  Expect(Apply({"getdel", "k"}, Holding("v")), Bulk("v"), kRemoved);
  Expect(Apply({"getdel", "k"}, {}), kNull, kLeft);
}

TEST(StringProgramsTest, SetRangeFillsTheGapWithZeros) {
  Expect(Apply({"setrange", "k", "2", "ab"}, {}), Number(4), One("\0\0ab"s));
  Expect(Apply({"setrange", "k", "1", "XY"}, Holding("abcd", kWall + 9)), Number(4),
         One("aXYd", kWall + 9));
  EXPECT_EQ(Apply({"setrange", "k", "3", "XY"}, Holding("abcd")).written, One("abcXY"));
}

TEST(StringProgramsTest, SetRangeOfNothingWritesNothing) {
  Expect(Apply({"setrange", "k", "50", ""}, Holding("abc")), Number(3), kLeft);
  Expect(Apply({"setrange", "k", "0", ""}, {}), Number(0), kLeft);
}

TEST(StringProgramsTest, SetRangeEndsAtTheLongestValue) {
  EXPECT_EQ(Apply({"setrange", "k", "63", "x"}, {}).bytes().size(), kMaxValue);
  Expect(Apply({"setrange", "k", "64", "x"}, {}), ErrorLine(kValueTooLong), kLeft);
  Expect(Apply({"setrange", "k", "9223372036854775807", "x"}, {}), ErrorLine(kValueTooLong), kLeft);
  const std::string longer(kMaxValue + 1, 'x');
  Expect(Apply({"setrange", "k", "0", longer}, {}), ErrorLine(kValueTooLong), kLeft);
  Expect(Apply({"setrange", "k", "-1", "x"}, {}), ErrorLine("ERR offset is out of range"), kLeft);
}

TEST(StringProgramsTest, MSetNxWritesAllOrNothing) {
  KeyRunner runner({{"a", Object()}, {"b", Holding("old")}, {"c", Object()}});
  EXPECT_EQ(runner.Run({"msetnx", "a", "1", "b", "2"}), Number(0));
  EXPECT_EQ(runner.WrittenTo("a"), kLeft);
  EXPECT_EQ(runner.Run({"msetnx", "a", "1", "c", "3"}), Number(1));
  EXPECT_EQ(runner.WrittenTo("a"), One("1"));
  EXPECT_EQ(runner.WrittenTo("c"), One("3"));
  EXPECT_EQ(runner.Run({"msetnx", "a", "1", "b"}),
            ErrorLine("ERR wrong number of arguments for 'msetnx' command"));
}

}  // namespace
}  // namespace cartwheel
