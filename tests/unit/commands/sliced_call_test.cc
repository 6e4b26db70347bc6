#include "commands/sliced_call.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "commands/scripting/script_engine.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

class SlicedCallTest : public testing::Test {
 protected:
  std::unique_ptr<KeyRunner> LargeKeys() {
    auto keys = std::make_unique<KeyRunner>(
        KeyRunner::Keys{{"bits", Holding(std::string(600'000, '\0') + "ab")},
                        {"text", Holding(std::string(200, 'x'))},
                        {"set", {}},
                        {"zset", {}},
                        {"list", {}},
                        {"hash", {}},
                        {"out", {}}});
    keys->settings = {.slice_work = 5000, .scripts = &engine_};
    for (int i = 0; i < 100; ++i) {
      const std::string number = std::to_string(i);
      keys->Run({"sadd", "set", number});
      keys->Run({"zadd", "zset", number, number});
      keys->Run({"rpush", "list", number});
      keys->Run({"hset", "hash", number, number});
    }
    return keys;
  }

  // In one piece, the call gives up. In slices, it has the same effect as without a budget.
  void ExpectSliced(const Words& words) {
    SCOPED_TRACE(std::string(words[0]) + " " + std::string(words[1]));
    const auto whole = LargeKeys();
    const auto keys = LargeKeys();
    *keys->workspace().meter() = WorkMeter(10'000);
    ASSERT_FALSE(keys->Run(CallOf(words)));
    SlicedCall call(CallOf(words), keys->settings, kWall, std::move(keys->workspace()));
    int slices = 0;
    for (; !call.done(); ++slices) call.RunSlice(&spare_);
    EXPECT_GT(slices, 2);
    EXPECT_TRUE(call.outcome()->reply == whole->Run(words));
    std::swap(keys->workspace(), *call.workspace());
    for (const char* const key : {"out", "list", "zset"}) {
      EXPECT_TRUE(keys->Run({"dump", key}) == whole->Run({"dump", key})) << key;
    }
  }

  ScriptEngine engine_;
  std::unique_ptr<ScriptEngine> spare_;
};

TEST_F(SlicedCallTest, LongCommandsPause) {
  for (const std::string_view line :
       {"lcs text text", "bitcount bits", "bitpos bits 1", "bitop and out text bits", "dump bits",
        "dump set", "sort list desc store out", "sunionstore out set", "sinter set set",
        "sdiff set out", "zunionstore out 2 zset set", "rename list out", "hgetall hash",
        "smembers set", "lrange list 0 -1", "ltrim list 0 0", "zrange zset 0 -1",
        "zremrangebyrank zset 1 -1"}) {
    ExpectSliced(WordsIn(line, ' '));
  }
  for (const char* const key : {"bits", "zset"}) {
    const std::string reply = LargeKeys()->Run({"dump", key});
    const size_t begin = reply.find('\n') + 1;
    ExpectSliced({"restore", "out", "0", reply.substr(begin, reply.size() - begin - 2)});
  }
}

TEST_F(SlicedCallTest, ScriptsPauseAtAnyDepth) {
  for (const char* const body :
       {"table.sort({2, 1}, f)", "string.gsub('a', '.', f)", "coroutine.wrap(f)()", "pcall(f)",
        "xpcall(f, f)", "f() error('late')", "return redis.pcall('sort', 'list')"}) {
    const std::string script =
        "redis.call('incr', 'out') local function f() for i = 1, 1e4 do end end ";
    ExpectSliced({"evalsha", (*engine_.Load(script + body))->sha, "0"});
  }
}

TEST_F(SlicedCallTest, ALargeStringTakesManySlices) {
  SlicedCall call(CallOf({"eval", "return ('ab'):rep(1e7):sub(-3)", "0"}), {.scripts = &engine_},
                  kWall, {});
  int slices = 0;
  for (; !call.done(); ++slices) call.RunSlice(&spare_);
  EXPECT_GT(slices, 20);
  EXPECT_EQ(call.outcome()->reply, Bulk("bab"));
}

TEST_F(SlicedCallTest, ScriptsShareOneBoundOnMemory) {
  engine_.memory()->most_bytes = 50 << 20;
  const std::string takes = "local t = {} for i = 1, 30 do t[i] = ('x'):rep(2^20 + i) end ";
  const auto reply_of = [&](const std::string& script) {
    SlicedCall call(CallOf({"eval", script, "0"}), {.scripts = &engine_}, kWall, {});
    while (!call.done()) call.RunSlice(&spare_);
    return call.outcome()->reply;
  };
  {
    SlicedCall holder(CallOf({"eval", takes + "while #t > 0 do end", "0"}), {.scripts = &engine_},
                      kWall, {});
    for (int i = 0; i < 100; ++i) holder.RunSlice(&spare_);
    EXPECT_EQ(reply_of(takes + "return #t"), ErrorLine("ERR not enough memory"));
    engine_.memory()->most_bytes = 0;
    EXPECT_EQ(reply_of("return 1"), Number(1));
    engine_.memory()->most_bytes = 50 << 20;
  }
  EXPECT_EQ(reply_of(takes + "return #t"), Number(30));
}

TEST_F(SlicedCallTest, AnEndlessScriptEndsWithItsCall) {
  SlicedCall call(CallOf({"eval", "while true do pcall(redis.call, 'time') end", "0"}),
                  {.scripts = &engine_}, kWall, {});
  call.RunSlice(&spare_);
  EXPECT_FALSE(call.done());
}

}  // namespace
}  // namespace cartwheel
