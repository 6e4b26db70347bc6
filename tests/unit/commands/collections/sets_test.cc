#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// In the order of the names' hashes.
std::string MembersOf(KeyRunner* keys, std::string_view key) {
  std::string members;
  for (const std::string& member : BulksIn(keys->Run({"smembers", key}))) members += member;
  return members;
}

std::string InResp3(KeyRunner* keys, const Words& words) {
  ProgramCall call = CallOf(words);
  call.resp = Resp::k3;
  return *keys->Run(call);
}

TEST(SetsTest, MembersComeAndGo) {
  KeyRunner keys({{"s", {}}, {"none", {}}});
  EXPECT_EQ(keys.Run({"sadd", "s", "a", "b", "b"}), Number(2));
  EXPECT_EQ(keys.Run({"sadd", "s", "b", "c"}), Number(1));
  EXPECT_EQ(keys.Run({"scard", "s"}), Number(3));
  EXPECT_EQ(keys.Run({"sismember", "s", "a"}), Number(1));
  EXPECT_EQ(keys.Run({"sismember", "none", "a"}), Number(0));
  EXPECT_EQ(keys.Run({"smismember", "s", "a", "z"}), "*2\r\n:1\r\n:0\r\n");
  EXPECT_EQ(keys.Run({"srem", "s", "a", "z", "a"}), Number(1));
  EXPECT_EQ(keys.Run({"smembers", "s"}), "*2\r\n" + Bulk("b") + Bulk("c"));
  EXPECT_EQ(InResp3(&keys, {"smembers", "s"}), "~2\r\n" + Bulk("b") + Bulk("c"));
  EXPECT_EQ(keys.Run({"srem", "s", "b", "c"}), Number(2));
  EXPECT_EQ(keys.Run({"exists", "s"}), Number(0));
}

TEST(SetsTest, PoppedMembersAreGone) {
  KeyRunner keys({{"s", {}}});
  keys.Run({"sadd", "s", "a", "b", "c", "d", "e", "f"});
  auto popped = BulksIn(keys.Run({"spop", "s"}));
  for (const std::string& member : BulksIn(keys.Run({"spop", "s", "3"}))) popped.push_back(member);
  EXPECT_EQ(popped.size(), 4u);
  EXPECT_EQ(keys.Run({"scard", "s"}), Number(2));
  for (const std::string& member : popped) {
    EXPECT_EQ(keys.Run({"sismember", "s", member}), Number(0));
  }
  EXPECT_TRUE(InResp3(&keys, {"spop", "s", "9"}).starts_with("~2\r\n"));
  EXPECT_EQ(keys.Run({"exists", "s"}), Number(0));
  EXPECT_EQ(keys.Run({"spop", "s"}), kNull);
  EXPECT_EQ(keys.Run({"spop", "s", "1"}), "*0\r\n");
}

TEST(SetsTest, CountsOfSPopAndSRandMember) {
  KeyRunner keys({{"s", {}}, {"text", Holding("x")}});
  keys.Run({"sadd", "s", "a"});
  EXPECT_EQ(keys.Run({"spop", "s", "0"}), "*0\r\n");
  for (const std::string_view count : {"-1", "x", "9223372036854775808"}) {
    EXPECT_EQ(keys.Run({"spop", "text", count}),
              ErrorLine("ERR value is out of range, must be positive"));
  }
  EXPECT_EQ(keys.Run({"spop", "s", "x", "1"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(keys.Run({"spop", "text", "0"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"srandmember", "s", "x", ""}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(keys.Run({"srandmember", "s", "x"}), ErrorLine(kNotAnInteger));
  EXPECT_EQ(keys.Run({"srandmember", "text"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"srandmember", "s", "2"}), "*1\r\n" + Bulk("a"));
  EXPECT_EQ(keys.Run({"scard", "s"}), Number(1));
}

TEST(SetsTest, AMemberMoves) {
  KeyRunner keys({{"s", {}}, {"t", {}}, {"none", {}}, {"text", Holding("x")}});
  keys.Run({"sadd", "s", "a", "b"});
  EXPECT_EQ(keys.Run({"smove", "s", "t", "z"}), Number(0));
  EXPECT_EQ(keys.Run({"smove", "none", "text", "a"}), Number(0));
  EXPECT_EQ(keys.Run({"smove", "s", "text", "a"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"smove", "text", "s", "a"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"smove", "s", "s", "a"}), Number(1));
  EXPECT_EQ(keys.Run({"smove", "s", "s", "z"}), Number(0));
  EXPECT_EQ(MembersOf(&keys, "s"), "ab");
  EXPECT_EQ(keys.Run({"smove", "s", "t", "a"}), Number(1));
  EXPECT_EQ(keys.Run({"smove", "s", "t", "b"}), Number(1));
  EXPECT_EQ(MembersOf(&keys, "t"), "ab");
  EXPECT_EQ(keys.Run({"exists", "s"}), Number(0));
}

TEST(SetsTest, EventsOfSetsAreThoseOfRedis) {
  KeyRunner keys({{"s", {}}, {"t", {}}});
  EXPECT_EQ(keys.EventsOf({"sadd", "s", "a", "b"}), "new s, sadd s");
  EXPECT_EQ(keys.EventsOf({"sadd", "s", "a"}), "");
  EXPECT_EQ(keys.EventsOf({"smove", "s", "t", "a"}), "srem s, new t, sadd t");
  EXPECT_EQ(keys.EventsOf({"smove", "s", "t", "b"}), "srem s, del s, sadd t");
  keys.Run({"sadd", "s", "a"});
  EXPECT_EQ(keys.EventsOf({"smove", "s", "t", "a"}), "srem s, del s");
  EXPECT_EQ(keys.EventsOf({"spop", "t", "0"}), "");
  EXPECT_EQ(keys.EventsOf({"spop", "t"}), "spop t");
  EXPECT_EQ(keys.EventsOf({"spop", "t", "5"}), "spop t, del t");
  EXPECT_EQ(keys.EventsOf({"sadd", "t", "a"}), "new t, sadd t");
  EXPECT_EQ(keys.EventsOf({"srem", "t", "a"}), "srem t, del t");
}

TEST(SetsTest, SetsAreCombined) {
  KeyRunner keys({{"a", {}}, {"b", {}}, {"c", {}}, {"none", {}}});
  keys.Run({"sadd", "a", "1", "2", "3", "4"});
  keys.Run({"sadd", "b", "2", "3"});
  keys.Run({"sadd", "c", "3", "9"});
  const auto sorted = [&](const Words& words) {
    auto members = BulksIn(keys.Run(words));
    std::sort(members.begin(), members.end());
    std::string text;
    for (const std::string& member : members) text += member;
    return text;
  };
  EXPECT_EQ(sorted({"sdiff", "a", "b"}), "14");
  EXPECT_EQ(sorted({"sdiff", "a", "none", "c"}), "124");
  EXPECT_EQ(sorted({"sdiff", "none", "a"}), "");
  EXPECT_EQ(sorted({"sdiff", "a", "a"}), "");
  EXPECT_EQ(sorted({"sinter", "a", "b"}), "23");
  EXPECT_EQ(sorted({"sinter", "a", "b", "c"}), "3");
  EXPECT_EQ(sorted({"sinter", "a", "none"}), "");
  EXPECT_EQ(sorted({"sinter", "a", "a"}), "1234");
  EXPECT_EQ(sorted({"sunion", "b", "a", "none", "b", "c"}), "12349");
  EXPECT_EQ(InResp3(&keys, {"sunion", "none"}), "~0\r\n");
}

TEST(SetsTest, AnotherTypeIsNoSet) {
  KeyRunner keys({{"a", {}}, {"none", {}}, {"text", Holding("x")}, {"d", Holding("d")}});
  keys.Run({"sadd", "a", "1"});
  for (const std::string_view name : {"sdiff", "sinter", "sunion"}) {
    EXPECT_EQ(keys.Run({name, "none", "text"}), ErrorLine(kWrongType));
    EXPECT_EQ(keys.Run({std::string(name) + "store", "d", "a", "text"}), ErrorLine(kWrongType));
  }
  EXPECT_EQ(keys.Run({"sintercard", "2", "none", "text"}), ErrorLine(kWrongType));
  EXPECT_EQ(keys.Run({"get", "d"}), Bulk("d"));
}

TEST(SetsTest, AResultReplacesItsDestination) {
  KeyRunner keys({{"a", {}}, {"b", {}}, {"none", {}}, {"d", Holding("x", kWall + 9)}});
  keys.Run({"sadd", "a", "1", "2", "3"});
  keys.Run({"sadd", "b", "2", "4"});
  EXPECT_EQ(keys.Run({"sunionstore", "d", "a", "b"}), Number(4));
  EXPECT_EQ(keys.Run({"ttl", "d"}), Number(-1));
  EXPECT_EQ(keys.Run({"sinterstore", "d", "a", "b"}), Number(1));
  EXPECT_EQ(MembersOf(&keys, "d"), "2");
  EXPECT_EQ(keys.Run({"sdiffstore", "a", "a", "b"}), Number(2)) << "into one of its own sets";
  EXPECT_EQ(keys.Run({"scard", "a"}), Number(2));
  EXPECT_EQ(keys.Run({"sismember", "a", "2"}), Number(0));
  EXPECT_EQ(keys.Run({"sinterstore", "d", "a", "none"}), Number(0));
  EXPECT_EQ(keys.Run({"exists", "d"}), Number(0));
}

TEST(SetsTest, EventsOfResultsAreThoseOfRedis) {
  KeyRunner keys({{"a", {}}, {"none", {}}, {"d", {}}});
  keys.Run({"sadd", "a", "1"});
  EXPECT_EQ(keys.EventsOf({"sunionstore", "d", "none", "a"}), "keymiss none, new d, sunionstore d");
  EXPECT_EQ(keys.outcome().hits, 1u);
  EXPECT_EQ(keys.outcome().misses, 1u);
  EXPECT_EQ(keys.EventsOf({"sdiffstore", "d", "a"}), "sdiffstore d");
  EXPECT_EQ(keys.EventsOf({"sinterstore", "d", "a", "none"}), "keymiss none, del d");
  EXPECT_EQ(keys.EventsOf({"sinterstore", "d", "a", "none"}), "keymiss none");
}

TEST(SetsTest, AResultMayBeTooLarge) {
  KeyRunner keys({{"a", {}}, {"b", {}}, {"d", {}}});
  keys.settings.max_key_bytes = 1000;
  keys.Run({"sadd", "a", std::string(600, 'a')});
  keys.Run({"sadd", "b", std::string(600, 'b')});
  EXPECT_EQ(keys.Run({"sunionstore", "d", "a", "b"}),
            ErrorLine("ERR the key would be past object-max-bytes"));
  EXPECT_EQ(keys.Run({"exists", "d"}), Number(0));
  EXPECT_EQ(keys.Run({"sunionstore", "d", "a"}), Number(1));
}

TEST(SetsTest, SInterCardStopsAtItsLimit) {
  KeyRunner keys({{"a", {}}, {"b", {}}});
  keys.Run({"sadd", "a", "1", "2", "3"});
  keys.Run({"sadd", "b", "2", "3", "4"});
  EXPECT_EQ(keys.Run({"sintercard", "2", "a", "b"}), Number(2));
  EXPECT_EQ(keys.Run({"sintercard", "2", "a", "b", "limit", "1"}), Number(1));
  EXPECT_EQ(keys.Run({"sintercard", "2", "a", "b", "limit", "0"}), Number(2));
  const std::string none = ErrorLine("ERR numkeys should be greater than 0");
  EXPECT_EQ(keys.Run({"sintercard", "0", "a"}), none);
  EXPECT_EQ(keys.Run({"sintercard", "x", "a"}), none);
  EXPECT_EQ(keys.Run({"sintercard", "2", "a"}),
            ErrorLine("ERR Number of keys can't be greater than number of args"));
  EXPECT_EQ(keys.Run({"sintercard", "1", "a", "b"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(keys.Run({"sintercard", "1", "a", "limit"}), ErrorLine("ERR syntax error"));
  for (const std::string_view limit : {"-1", "x"}) {
    EXPECT_EQ(keys.Run({"sintercard", "1", "a", "limit", limit}),
              ErrorLine("ERR LIMIT can't be negative"));
  }
}

}  // namespace
}  // namespace cartwheel
