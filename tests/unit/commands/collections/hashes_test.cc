#include <gtest/gtest.h>

#include "storage/collection/merge.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

TEST(HashesTest, FieldsComeAndGo) {
  KeyRunner keys({{"h", {}}});
  EXPECT_EQ(keys.Run({"hset", "h", "a", "1", "b", "2"}), Number(2));
  EXPECT_EQ(keys.Run({"hset", "h", "a", "3", "c", "4"}), Number(1));
  EXPECT_EQ(keys.Run({"hget", "h", "a"}), Bulk("3"));
  EXPECT_EQ(keys.Run({"hget", "h", "z"}), kNull);
  EXPECT_EQ(keys.Run({"type", "h"}), "+hash\r\n");
  EXPECT_EQ(keys.Run({"hdel", "h", "a", "b", "z"}), Number(2));
  EXPECT_EQ(keys.Run({"hlen", "h"}), Number(1));
  EXPECT_EQ(keys.Run({"hdel", "h", "c"}), Number(1));
  EXPECT_EQ(keys.Run({"exists", "h"}), Number(0));
}

TEST(HashesTest, FieldsAreReadOneByOneOrTogether) {
  KeyRunner keys({{"h", {}}, {"none", {}}});
  EXPECT_EQ(keys.Run({"hmset", "h", "a", "1", "b", "22"}), kOk);
  EXPECT_EQ(keys.Run({"hmget", "h", "b", "z", "a"}), "*3\r\n" + Bulk("22") + kNull + Bulk("1"));
  EXPECT_EQ(keys.Run({"hmget", "none", "b", "z"}), std::string("*2\r\n") + kNull + kNull);
  EXPECT_EQ(keys.Run({"hstrlen", "h", "b"}), Number(2));
  EXPECT_EQ(keys.Run({"hstrlen", "h", "z"}), Number(0));
  EXPECT_EQ(keys.Run({"hexists", "h", "a"}), Number(1));
  EXPECT_EQ(keys.Run({"hexists", "none", "a"}), Number(0));
  // In the order of the names' hashes.
  EXPECT_EQ(keys.Run({"hkeys", "h"}), "*2\r\n" + Bulk("a") + Bulk("b"));
  EXPECT_EQ(keys.Run({"hvals", "h"}), "*2\r\n" + Bulk("1") + Bulk("22"));
  EXPECT_EQ(keys.Run({"hgetall", "h"}), "*4\r\n" + Bulk("a") + Bulk("1") + Bulk("b") + Bulk("22"));
  ProgramCall call = CallOf({"hgetall", "h"});
  call.resp = Resp::k3;
  EXPECT_TRUE(keys.Run(call)->starts_with("%2\r\n"));
  call.commands[0] = CommandOf({"hgetall", "none"});
  EXPECT_EQ(keys.Run(call), "%0\r\n");
}

TEST(HashesTest, AFieldWithoutAValueIsRefused) {
  KeyRunner keys({{"h", {}}});
  for (const std::string_view name : {"hset", "hmset"}) {
    EXPECT_EQ(keys.Run({name, "h", "a", "1", "b"}),
              ErrorLine("ERR wrong number of arguments for '" + std::string(name) + "' command"));
  }
  EXPECT_EQ(keys.Run({"exists", "h"}), Number(0));
}

TEST(HashesTest, HSetNxLeavesWhatIsThere) {
  KeyRunner keys({{"h", {}}});
  EXPECT_EQ(keys.Run({"hsetnx", "h", "a", "1"}), Number(1));
  EXPECT_EQ(keys.Run({"hsetnx", "h", "a", "2"}), Number(0));
  EXPECT_EQ(keys.Run({"hget", "h", "a"}), Bulk("1"));
}

TEST(HashesTest, IntegersAreAdded) {
  KeyRunner keys({{"h", {}}});
  EXPECT_EQ(keys.Run({"hincrby", "h", "n", "5"}), Number(5));
  EXPECT_EQ(keys.Run({"hincrby", "h", "n", "-7"}), Number(-2));
  EXPECT_EQ(keys.Run({"hget", "h", "n"}), Bulk("-2"));
  EXPECT_EQ(keys.Run({"hincrby", "h", "n", "1.5"}), ErrorLine(kNotAnInteger));
  EXPECT_EQ(keys.Run({"hincrby", "h", "n", "-9223372036854775807"}),
            ErrorLine("ERR increment or decrement would overflow"));
  for (const std::string_view value : {"", " 1", "1.5", "x", "01", "9223372036854775808"}) {
    keys.Run({"hset", "h", "n", value});
    EXPECT_EQ(keys.Run({"hincrby", "h", "n", "1"}), ErrorLine("ERR hash value is not an integer"));
    EXPECT_EQ(keys.Run({"hget", "h", "n"}), Bulk(std::string(value)));
  }
}

TEST(HashesTest, FractionsAreAdded) {
  KeyRunner keys({{"h", {}}});
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "0.1"}), Bulk("0.1"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "0.2"}), Bulk("0.3"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "-0.30"}), Bulk("0"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "5e3"}), Bulk("5000"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "nan"}),
            ErrorLine("ERR value is not a valid float"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "-inf"}),
            ErrorLine("ERR value is NaN or Infinity"));
  keys.Run({"hset", "h", "n", "inf", "text", "1 "});
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "n", "1"}),
            ErrorLine("ERR increment would produce NaN or Infinity"));
  EXPECT_EQ(keys.Run({"hincrbyfloat", "h", "text", "1"}),
            ErrorLine("ERR hash value is not a float"));
}

TEST(HashesTest, IncrementsOnTwoSidesOfACutAddUp) {
  KeyRunner before({{"h", {}}});
  before.Run({"hset", "h", "n", "5"});
  KeyRunner left({{"h", before.ObjectOf("h")}});
  KeyRunner right({{"h", before.ObjectOf("h")}}, kView, {8, 1});
  left.Run({"hincrby", "h", "n", "2"});
  left.Run({"hincrby", "h", "new", "1"});
  right.Run({"hincrbyfloat", "h", "n", "0.5"});
  right.Run({"hincrby", "h", "new", "1"});
  Object both = left.ObjectOf("h");
  MergeInto(&both, right.ObjectOf("h"));
  KeyRunner after({{"h", both}});
  EXPECT_EQ(after.Run({"hmget", "h", "n", "new"}), "*2\r\n" + Bulk("7.5") + Bulk("2"));
}

TEST(HashesTest, FieldsByChanceHaveTheirValues) {
  KeyRunner keys({{"h", {}}, {"none", {}}, {"text", Holding("x")}});
  keys.Run({"hset", "h", "a", "1"});
  EXPECT_EQ(keys.Run({"hrandfield", "h"}), Bulk("a"));
  EXPECT_EQ(keys.Run({"hrandfield", "none"}), kNull);
  EXPECT_EQ(keys.Run({"hrandfield", "none", "-3"}), "*0\r\n");
  EXPECT_EQ(keys.Run({"hrandfield", "h", "0"}), "*0\r\n");
  EXPECT_EQ(keys.Run({"hrandfield", "h", "5"}), "*1\r\n" + Bulk("a"));
  EXPECT_EQ(keys.Run({"hrandfield", "h", "-2"}), "*2\r\n" + Bulk("a") + Bulk("a"));
  EXPECT_EQ(keys.Run({"hrandfield", "h", "5", "withvalues"}), "*2\r\n" + Bulk("a") + Bulk("1"));
  ProgramCall call = CallOf({"hrandfield", "h", "-1", "WITHVALUES"});
  call.resp = Resp::k3;
  EXPECT_EQ(keys.Run(call), "*1\r\n*2\r\n" + Bulk("a") + Bulk("1"));

  EXPECT_EQ(keys.Run({"hrandfield", "text", "x", "x"}), ErrorLine(kNotAnInteger));
  EXPECT_EQ(keys.Run({"hrandfield", "text", "1", "x"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(keys.Run({"hrandfield", "h", "1", "withvalues", "x"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(keys.Run({"hrandfield", "text", "1"}), ErrorLine(kWrongType));
  // Redis doubles the count for the values.
  EXPECT_EQ(keys.Run({"hrandfield", "h", "4611686018427387904"}), "*1\r\n" + Bulk("a"));
  EXPECT_EQ(keys.Run({"hrandfield", "h", "4611686018427387904", "withvalues"}),
            ErrorLine("ERR value is out of range"));
  EXPECT_EQ(keys.Run({"hrandfield", "none", "-9223372036854775808"}),
            ErrorLine("ERR value is out of range, value must between -9223372036854775807 and "
                      "9223372036854775807"));
}

TEST(HashesTest, EventsAreThoseOfRedis) {
  KeyRunner keys({{"h", {}}});
  EXPECT_EQ(keys.EventsOf({"hmset", "h", "a", "1"}), "new h, hset h");
  EXPECT_EQ(keys.EventsOf({"hsetnx", "h", "a", "1"}), "");
  EXPECT_EQ(keys.EventsOf({"hsetnx", "h", "b", "1"}), "hset h");
  EXPECT_EQ(keys.EventsOf({"hincrby", "h", "a", "1"}), "hincrby h");
  EXPECT_EQ(keys.EventsOf({"hincrbyfloat", "h", "a", "1"}), "hincrbyfloat h");
  EXPECT_EQ(keys.EventsOf({"hdel", "h", "z"}), "");
  EXPECT_FALSE(keys.outcome().changed);
  EXPECT_EQ(keys.EventsOf({"hdel", "h", "a", "b"}), "hdel h, del h");
  EXPECT_TRUE(keys.outcome().changed);
  EXPECT_EQ(keys.EventsOf({"hgetall", "h"}), "keymiss h");
}

TEST(HashesTest, AnotherTypeIsRefused) {
  KeyRunner keys({{"s", Holding("x")}, {"h", {}}});
  EXPECT_EQ(keys.Run({"hset", "s", "a", "1"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"get", "s"}), Bulk("x"));
  keys.Run({"hset", "h", "a", "1"});
  EXPECT_EQ(keys.Run({"get", "h"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"append", "h", "x"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"hget", "h", "a"}), Bulk("1"));
  EXPECT_EQ(keys.Run({"set", "h", "x"}), kOk);
  EXPECT_EQ(keys.Run({"get", "h"}), Bulk("x"));
}

TEST(HashesTest, AHashFollowsADeletionAndMoves) {
  KeyRunner keys({{"h", {}}, {"k", Holding("x")}});
  keys.Run({"hset", "h", "a", "1", "b", "2"});
  EXPECT_EQ(keys.Run({"expire", "h", "100"}), Number(1));
  EXPECT_EQ(keys.Run({"rename", "h", "k"}), kOk);
  EXPECT_EQ(keys.Run({"hget", "k", "b"}), Bulk("2"));
  EXPECT_EQ(keys.Run({"ttl", "k"}), Number(100));
  EXPECT_EQ(keys.Run({"exists", "h"}), Number(0));
  EXPECT_EQ(keys.Run({"hset", "h", "c", "3"}), Number(1));
  EXPECT_EQ(keys.Run({"hlen", "h"}), Number(1));
  EXPECT_EQ(keys.Run({"ttl", "h"}), Number(-1));
}

}  // namespace
}  // namespace cartwheel
