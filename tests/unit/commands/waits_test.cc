// Commands that wait until a key has something: BLPOP, BLMOVE, BZPOPMIN and their kin.
#include <gtest/gtest.h>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

constexpr char kNullArray[] = "*-1\r\n";

class WaitsTest : public testing::Test {
 protected:
  std::string Run(const Words& words) { return keys_.Run(words); }
  // Runs a command that may wait. Returns its wait, or nothing if it gets a reply.
  std::optional<Waiting> Wait(const Words& words, bool has_waited = false) {
    ProgramCall call = CallOf(words);
    call.may_wait = true;
    call.has_waited = has_waited;
    reply_ = keys_.Run(call).value_or("a key is missing");
    if (!keys_.outcome().waiting) return std::nullopt;
    EXPECT_EQ(reply_, "");
    EXPECT_FALSE(keys_.outcome().changed);
    return *keys_.outcome().waiting;
  }
  static Waiting For(KeyType type, std::vector<Key> keys, int64_t timeout_ms) {
    return {.type = type, .keys = std::move(keys), .timeout_ms = timeout_ms};
  }

  KeyRunner keys_{{{"l", {}}, {"m", {}}, {"z", {}}, {"s", Holding("x")}}};
  std::string reply_;
};

TEST_F(WaitsTest, TheFirstKeyWithElementsServes) {
  Run({"rpush", "m", "a", "b", "c"});
  EXPECT_EQ(Wait({"blpop", "l", "m", "0"}), std::nullopt);
  EXPECT_EQ(reply_, "*2\r\n" + Bulk("m") + Bulk("a"));
  EXPECT_EQ(Run({"brpop", "l", "m", "0"}), "*2\r\n" + Bulk("m") + Bulk("c"));
  EXPECT_EQ(Run({"blmpop", "0", "2", "l", "m", "LEFT", "COUNT", "5"}),
            "*2\r\n" + Bulk("m") + "*1\r\n" + Bulk("b"));
  Run({"zadd", "z", "1", "a", "2", "b"});
  EXPECT_EQ(Run({"bzpopmin", "l", "z", "0"}), "*3\r\n" + Bulk("z") + Bulk("a") + Bulk("1"));
  EXPECT_EQ(Run({"bzmpop", "0", "1", "z", "MAX"}),
            "*2\r\n" + Bulk("z") + "*1\r\n*2\r\n" + Bulk("b") + Bulk("2"));
}

TEST_F(WaitsTest, WithoutElementsItsClientWaits) {
  const std::vector<Key> both = {{0, "l"}, {0, "m"}};
  EXPECT_EQ(Wait({"blpop", "l", "m", "0"}), For(KeyType::kList, both, 0));
  EXPECT_EQ(Wait({"brpop", "l", "m", "0.0101"}), For(KeyType::kList, both, 11));
  EXPECT_EQ(Wait({"blmpop", "1.5", "2", "l", "m", "LEFT"}), For(KeyType::kList, both, 1500));
  EXPECT_EQ(Wait({"blmove", "l", "m", "LEFT", "RIGHT", "1"}),
            For(KeyType::kList, {{0, "l"}}, 1000));
  EXPECT_EQ(Wait({"brpoplpush", "l", "s", "1"}), For(KeyType::kList, {{0, "l"}}, 1000));
  EXPECT_EQ(Wait({"bzpopmax", "l", "m", "2"}), For(KeyType::kSortedSet, both, 2000));
  EXPECT_EQ(Wait({"bzmpop", "2", "2", "l", "m", "MIN"}), For(KeyType::kSortedSet, both, 2000));
}

TEST_F(WaitsTest, AClientThatMayNotWaitLearnsThatThereIsNothing) {
  EXPECT_EQ(Run({"blpop", "l", "0"}), kNullArray);
  EXPECT_EQ(Run({"blmpop", "0", "1", "l", "LEFT"}), kNullArray);
  EXPECT_EQ(Run({"bzpopmin", "z", "0"}), kNullArray);
  EXPECT_EQ(Run({"blmove", "l", "m", "LEFT", "LEFT", "0"}), kNull);
}

TEST_F(WaitsTest, AnotherTypeIsAnErrorUnlessTheClientHasWaited) {
  const std::string wrong_type = ErrorLine(kWrongType);
  EXPECT_EQ(Run({"blpop", "l", "s", "0"}), wrong_type);
  EXPECT_EQ(Run({"bzpopmin", "s", "0"}), wrong_type);
  EXPECT_EQ(Wait({"blpop", "s", "l", "0"}), std::nullopt);
  EXPECT_EQ(reply_, wrong_type);
  EXPECT_EQ(Wait({"blpop", "s", "l", "0"}, true), For(KeyType::kList, {{0, "s"}, {0, "l"}}, 0));
  // The destination's type counts only once there is an element. The element stays.
  Run({"rpush", "l", "a"});
  EXPECT_EQ(Wait({"brpoplpush", "l", "s", "0"}, true), std::nullopt);
  EXPECT_EQ(reply_, wrong_type);
  EXPECT_EQ(Run({"llen", "l"}), Number(1));
}

TEST_F(WaitsTest, TimeoutsAreReadAsRedisDoes) {
  const std::string negative = ErrorLine("ERR timeout is negative");
  const std::string no_float = ErrorLine("ERR timeout is not a float or out of range");
  for (const char* timeout : {"-1", "-inf"}) {
    EXPECT_EQ(Run({"blpop", "l", timeout}), negative) << timeout;
  }
  for (const char* timeout : {"inf", "1e400", "9223372036854775.9", "9223372036854775"}) {
    EXPECT_EQ(Run({"blpop", "l", timeout}), ErrorLine("ERR timeout is out of range")) << timeout;
  }
  for (const char* timeout : {"", "a", "nan", " 1", "1 "}) {
    EXPECT_EQ(Run({"blpop", "l", timeout}), no_float) << timeout;
  }
  EXPECT_EQ(Wait({"blpop", "l", "-0.0001"})->timeout_ms, 0);
  EXPECT_EQ(Run({"blmove", "l", "m", "up", "LEFT", "-1"}), ErrorLine("ERR syntax error"));
  EXPECT_EQ(Run({"blmpop", "-1", "0", "l", "LEFT"}),
            ErrorLine("ERR numkeys should be greater than 0"));
}

TEST_F(WaitsTest, ACallKnowsThatItsClientHasWaited) {
  ProgramCall call = CallOf({"blpop", "l", "0"});
  call.may_wait = true;
  std::string bytes;
  EncodeCall(call, &bytes);
  EXPECT_TRUE(MayWait(bytes));
  bytes = CallAfterWait(bytes);
  ProgramCall read;
  ASSERT_TRUE(DecodeCall(bytes, &read));
  EXPECT_TRUE(read.may_wait && read.has_waited);
  const std::string again = CallAfterWait(read, {.keys = {}, .words = {{1, "other"}}});
  ProgramCall other;
  ASSERT_TRUE(DecodeCall(again, &other));
  EXPECT_EQ(other.commands[0].words[1], "other");
  EXPECT_EQ(ReplyOfTimeout(bytes), kNullArray);
  // An EXEC never waits.
  call.transaction = true;
  bytes.clear();
  EncodeCall(call, &bytes);
  ProgramCall exec;
  ASSERT_TRUE(DecodeCall(bytes, &exec));
  EXPECT_FALSE(exec.may_wait);
}

TEST_F(WaitsTest, ReadersOfStreamsWaitForAnyChange) {
  Run({"xadd", "l", "5-1", "f", "v"});
  Waiting any = For(KeyType::kNone, {{0, "l"}, {0, "m"}}, 7);
  EXPECT_EQ(Wait({"xread", "BLOCK", "7", "STREAMS", "l", "m", "6", "0"}), any);
  any.words = {{6, "5-1"}, {7, "0-0"}};
  EXPECT_EQ(Wait({"xread", "BLOCK", "7", "STREAMS", "l", "m", "$", "$"}), any);
  EXPECT_EQ(Wait({"xread", "STREAMS", "l", "$"}), std::nullopt);
  EXPECT_EQ(Wait({"xread", "BLOCK", "0", "STREAMS", "l", "s", "5", "0"}), std::nullopt);
  EXPECT_EQ(reply_, ErrorLine(kWrongType));
  EXPECT_NE(Wait({"xread", "BLOCK", "0", "STREAMS", "l", "s", "6", "0"}, true), std::nullopt);
}

TEST_F(WaitsTest, ReadersOfAGroupWaitUntilItIsGone) {
  const Words read = {"xreadgroup", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "l", ">"};
  EXPECT_EQ(Wait(read), std::nullopt);
  Run({"xgroup|create", "create", "l", "g", "0", "MKSTREAM"});
  EXPECT_EQ(Wait(read), std::nullopt);  // the first run writes the consumer
  EXPECT_TRUE(keys_.outcome().changed);
  EXPECT_EQ(Wait(read, true), For(KeyType::kStream, {{0, "l"}}, 0));
  EXPECT_EQ(Wait(read), For(KeyType::kStream, {{0, "l"}}, 0));
  const std::string no_group =
      ErrorLine("NOGROUP No such key 'l' or consumer group 'g' in XREADGROUP with GROUP option");
  Run({"xgroup|destroy", "destroy", "l", "g"});
  EXPECT_EQ(Wait(read, true), std::nullopt);
  EXPECT_EQ(reply_, no_group);
  Run({"del", "l"});
  EXPECT_EQ(Wait(read, true), std::nullopt);
  EXPECT_EQ(reply_, no_group);
  Run({"set", "l", "v"});
  EXPECT_EQ(Wait(read, true), std::nullopt);
  EXPECT_TRUE(reply_.starts_with("-WRONGTYPE")) << reply_;
}

}  // namespace
}  // namespace cartwheel
