// Tests EVAL as a program: a script's environment, its replies, and the effects of a failed script.
// redis-tests/commands/test_scripts.py compares several hundred scripts with redis-server.
#include <gtest/gtest.h>

#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/sha1.h"
#include "commands/scripting/sandbox.h"
#include "commands/scripting/script_engine.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

class ScriptsTest : public testing::Test {
 protected:
  ScriptsTest() { keys_.settings.scripts = &engine_; }

  // On the key "k", with the argument "v".
  std::string Eval(std::string_view script) { return keys_.Run({"eval", script, "1", "k", "v"}); }

  ScriptEngine engine_;
  KeyRunner keys_{{{"k", Holding("old")}}};
};

TEST_F(ScriptsTest, SeesItsKeysAndArguments) {
  EXPECT_EQ(Eval("return KEYS[1] .. ARGV[1]"), Bulk("kv"));
  EXPECT_EQ(keys_.Run({"eval", "return #KEYS + #ARGV", "0"}), Number(0));
}

TEST_F(ScriptsTest, TheLevelDecidesTheWordOfANumber) {
  const auto word_of = [&](const std::string& number) {
    return Eval("redis.call('set', 'k', " + number + ") return redis.call('get', 'k')");
  };
  keys_.settings.level = LevelOf(Feature::kScriptsOfRedis74);
  EXPECT_EQ(word_of("0.1"), Bulk("0.1"));
  EXPECT_EQ(word_of("1e17"), Bulk("100000000000000000"));
  EXPECT_EQ(word_of("tonumber('-0')"), Bulk("0"));
  --keys_.settings.level;
  EXPECT_EQ(word_of("0.1"), Bulk("0.10000000000000001"));
  EXPECT_EQ(word_of("1e17"), Bulk("1e+17"));
  EXPECT_EQ(word_of("tonumber('-0')"), Bulk("-0"));
}

TEST_F(ScriptsTest, ReportsAKeyThatItReadsAgainAndAgainOnce) {
  const Words words = {"eval", "for i = 1, 99 do redis.call('get', 'k') end", "1", "k"};
  ProgramCall call = CallOf(words);
  keys_.Run(call);
  EXPECT_TRUE(keys_.outcome().events.empty());
  call.reports_reads = true;
  std::string bytes;
  EncodeCall(call, &bytes);
  ProgramCall decoded;
  ASSERT_TRUE(DecodeCall(bytes, &decoded));
  keys_.Run(decoded);
  EXPECT_EQ(keys_.outcome().events, (std::vector<KeyspaceEvent>{{{0, "k"}, "", kNotifyRead}}));
}

TEST_F(ScriptsTest, WithoutAStopwatchTheClockGoesOnAlikeInEachRun) {
  const std::string_view script = "local n = 0 while os.clock() < 1e-4 do n = n + 1 end return n";
  const std::string turns = Eval(script);
  EXPECT_TRUE(turns.starts_with(':') && turns != Number(0)) << turns;
  EXPECT_EQ(Eval(script), turns);
}

TEST_F(ScriptsTest, TwoScriptsOfOneHashBothStay) {
  // After these bytes of its secret, XXH3 multiplies the next eight by zero.
  const std::string head = "return 1 --     \xde\xd4\x6d\xe9\x83\x90\x97\xdb";
  ASSERT_EQ(Hash64(head + "first..."), Hash64(head + "second.."));
  const Script* const first = engine_.Load(head + "first...").value();
  EXPECT_NE(engine_.Load(head + "second..").value(), first);
  EXPECT_EQ(engine_.Load(head + "first...").value(), first);
  EXPECT_EQ(engine_.Find(Sha1Hex(head + "first..."))->text, head + "first...");
}

constexpr size_t kFewBytes = 4 << 20;
constexpr char kLargeLibrary[] =
    "#!lua name=a\nlocal held = ('x'):rep(4e7) local function f() return #held end "
    "redis.register_function('f', f) ";

TEST_F(ScriptsTest, FreesAReplacedLibraryAndNoOther) {
  const auto load = [&](std::string_view text) { return engine_.LoadLibrary(text).value()->sha; };
  const std::string other = load("#!lua name=b\nredis.register_function('g', function() end)");
  const std::string old = load(kLargeLibrary);
  load("#!lua name=a\nredis.register_function('f', function() end)");
  EXPECT_EQ(engine_.FindLibrary(old), nullptr);
  EXPECT_NE(engine_.FindLibrary(other), nullptr);
  EXPECT_LT(engine_.memory()->bytes, kFewBytes);
}

TEST_F(ScriptsTest, FreesALibraryThatFailsToLoad) {
  for (const char* const end :
       {"x = 1", "redis.register_function('f', f)", "redis.register_function{callback = f}"}) {
    EXPECT_FALSE(engine_.LoadLibrary(std::string(kLargeLibrary) + end).has_value());
    EXPECT_LT(engine_.memory()->bytes, kFewBytes) << end;
  }
}

TEST_F(ScriptsTest, FreesALargeLibraryOnlyWhenItIsIdle) {
  const std::string sha = engine_.LoadLibrary(kLargeLibrary).value()->sha;
  for (int i = 0; i < 3; ++i) {
    engine_.DropIdleLibraries();
    EXPECT_NE(engine_.FindLibrary(sha), nullptr);
  }
  engine_.DropIdleLibraries();
  engine_.DropIdleLibraries();
  EXPECT_LT(engine_.memory()->bytes, kFewBytes);
}

TEST_F(ScriptsTest, FreesTheScriptsThatItDrops) {
  const Script* const kept = engine_.Load("return 7").value();
  const std::string sha = engine_.Load("return '" + std::string(40 << 20, 'x') + "'").value()->sha;
  engine_.DropScripts([&](const Script& script) { return &script != kept; });
  EXPECT_EQ(engine_.Find(sha), nullptr);
  EXPECT_LT(engine_.memory()->bytes, kFewBytes);
  EXPECT_EQ(keys_.Run({"evalsha", kept->sha, "0"}), Number(7));
}

TEST_F(ScriptsTest, KeepsNoLargeStringAfterItsEnd) {
  const std::string argument(40 << 20, 'x');
  EXPECT_EQ(keys_.Run({"eval", "return #(ARGV[1] .. 'x')", "0", argument}), Number((40 << 20) + 1));
  EXPECT_LT(engine_.memory()->bytes, kFewBytes);
}

TEST_F(ScriptsTest, CallsCommandsOnItsKeys) {
  EXPECT_EQ(
      Eval("local old = redis.call('get', KEYS[1]); redis.call('set', KEYS[1], old .. ARGV[1]); "
           "return redis.call('get', KEYS[1])"),
      Bulk("oldv"));
  EXPECT_EQ(keys_.WrittenTo("k"), One("oldv"));
}

TEST_F(ScriptsTest, KeepsItsWritesAfterAnErrorFromLevel5On) {
  const std::string_view script = "redis.call('set', 'k', 'new'); redis.call('lpush', 'k', 'x')";
  keys_.settings.level = LevelOf(Feature::kErrorsKeepWrites) - 1;
  EXPECT_EQ(Eval(script).substr(0, 10), "-WRONGTYPE");
  EXPECT_EQ(keys_.WrittenTo("k"), kLeft);
  keys_.settings.level = LevelOf(Feature::kErrorsKeepWrites);
  EXPECT_EQ(Eval(script).substr(0, 10), "-WRONGTYPE");
  EXPECT_EQ(keys_.WrittenTo("k"), One("new"));
}

TEST_F(ScriptsTest, LeavesNothingWhenItIsStoppedOrTheRingFailsIt) {
  engine_.set_most_steps(100'000);
  engine_.memory()->most_bytes = 20 << 20;
  keys_.settings.max_write_bytes = 32;
  for (const char* const end :
       {"while true do end", "string.rep('x', 1e8)", "redis.call('get', ('k'):rep(70000))",
        "redis.call('setbit', 'k', 400, 1)"}) {
    EXPECT_EQ(Eval("redis.call('set', 'k', 'new') "s + end).front(), '-') << end;
    EXPECT_EQ(keys_.WrittenTo("k"), kLeft) << end;
  }
}

TEST_F(ScriptsTest, MarkedArraysOfJsonStayArrays) {
  const std::string marks = "cjson.decode_array_with_array_mt(true) ";
  for (const std::string text : {"[]", "{}", R"([[],{},[[1,null]],"[]\\","\"]",{"a":[]}])"}) {
    EXPECT_EQ(Eval(marks + "return cjson.encode(cjson.decode([==[" + text + "]==]))"), Bulk(text));
  }
  EXPECT_EQ(Eval("return cjson.encode(cjson.decode('[]'))"), Bulk("{}")) << "the setting has ended";
  const std::string array = marks + "local t = cjson.decode('[ 1 ]') ";
  EXPECT_EQ(Eval(array + "t[1], t.x = nil, 7 return cjson.encode({t, t}) .. #t .. t.x"),
            Bulk("[[],[]]07"));
  EXPECT_EQ(Eval(array + "t[1] = nil pcall(cjson.encode, {t, type}) return #t"), Number(0));
  EXPECT_EQ(Eval("return cjson.encode(setmetatable({}, {__is_cjson_array = true}))"), Bulk("[]"));
  const auto fails_with = [&](const std::string& script, std::string_view text) {
    EXPECT_NE(Eval(script).find(text), std::string::npos) << Eval(script);
  };
  fails_with(array + "getmetatable(t).__is_cjson_array = 1", "readonly table");
  fails_with(array + "cjson.encode({t, type})", "user_script:1: Cannot serialise function");
  fails_with(marks + "cjson.decode('[[],]')", "at character 5");
  keys_.settings.level = LevelOf(Feature::kJsonArrayMarks) - 1;
  fails_with(marks, "DYN.UPGRADE");
}

TEST_F(ScriptsTest, KeepsWhatTheTransactionDidBeforeIt) {
  ProgramCall call = CallOf({"set", "k", "first"});
  call.commands.push_back(
      CommandOf({"eval", "redis.call('set', 'k', 'x') KEYS[1] = KEYS return KEYS", "1", "k"}));
  call.transaction = true;
  EXPECT_NE(keys_.Run(call), std::nullopt);
  EXPECT_EQ(keys_.WrittenTo("k"), One("first"));
}

TEST_F(ScriptsTest, IsEndedWhenItNamesAKeyThatIsNotThere) {
  // Not even pcall keeps it going: the home runs it again, with the key.
  const std::string_view script =
      "redis.call('set', KEYS[1], 'new'); pcall(redis.call, 'get', 'late'); while true do end";
  EXPECT_EQ(keys_.Run(CallOf({"eval", script, "1", "k"})), std::nullopt);
  EXPECT_EQ(keys_.workspace().TakeMissing().front().bytes, "late");
}

TEST_F(ScriptsTest, IsFoundByItsHash) {
  const std::string sha = Sha1Hex("return 7");
  EXPECT_EQ(keys_.Run({"evalsha", sha, "0"}).substr(0, 9), "-NOSCRIPT");
  EXPECT_EQ(keys_.Run({"eval", "return 7", "0"}), Number(7));
  EXPECT_EQ(keys_.Run({"evalsha", sha, "0"}), Number(7));
}

TEST_F(ScriptsTest, LeavesNoGlobalBehind) {
  for (const std::string_view script :
       {"x = 1", "_G.x = 1", "rawset(_G, 'x', 1)", "redis.x = 1", "string.x = 1",
        "getmetatable('').__index.x = 1", "setmetatable(_G, {})", "table.insert(redis, 1)",
        "table.insert(redis, 0, 1)", "table.insert(redis, 9, 1)",
        "table.insert(getmetatable(''), 1)"}) {
    EXPECT_EQ(Eval(script).substr(0, 4), "-ERR") << script;
  }
  EXPECT_EQ(Eval("table.sort(redis) table.remove(redis) table.remove(redis, 0) return #redis"),
            Number(0));
  EXPECT_EQ(Eval("return not (redis[0] or redis[1] or redis[9])"), Number(1));
}

TEST_F(ScriptsTest, EachEngineUndoesItsOwnSettingsOfJson) {
  const std::string_view encode = "return cjson.encode(1.23456)";
  EXPECT_EQ(Eval("cjson.encode_number_precision(2) return cjson.encode(1.23456)"), Bulk("1.2"));
  const auto other = engine_.MakeAnother();
  keys_.settings.scripts = other.get();
  EXPECT_EQ(Eval(encode), Bulk("1.23456"));
  keys_.settings.scripts = &engine_;
  EXPECT_EQ(Eval(encode), Bulk("1.23456"));
  Eval("coroutine.wrap(function() cjson.encode_number_precision(2) end)() error('x')");
  EXPECT_EQ(Eval(encode), Bulk("1.23456"));
}

TEST_F(ScriptsTest, ParsesNumbersAsLuaDoes) {
  // With a base, Lua's own function parses the text.
  EXPECT_EQ(Eval(R"(for _, text in ipairs{'0', '-0', '007', '-12', '0.1', '.5', '5.', '1e3', '0x1f',
      ' 1', '1 ', '+1', '', '-', '.', '1x', '1\0', 'inf', 'nan', '9007199254740993',
      '0.30000000000000004441', ('9'):rep(400)} do
    local a, b = tonumber(text), tonumber(text, 10)
    if tostring(a) ~= tostring(b) or (a ~= b and a == a) then return text end
  end)"),
            kNull);
  EXPECT_NE(Eval("return tonumber()").find("bad argument #1 to 'tonumber'"), std::string::npos);
}

TEST_F(ScriptsTest, PassesMoreNumbersThanItsBufferHolds) {
  EXPECT_EQ(Eval(R"(local numbers = {}
    for i = 1, 40 do numbers[i] = (-3) ^ (i % 30) + i % 3 / 2 end
    redis.call('del', 'k') redis.call('rpush', 'k', unpack(numbers))
    for i, text in ipairs(redis.call('lrange', 'k', 0, -1)) do
      if tonumber(text) ~= numbers[i] then return text end
    end
    return redis.call('llen', 'k'))"),
            Number(40));
}

TEST_F(ScriptsTest, FindsANamedFieldBesideAnyNumberOfItems) {
  for (const std::string items : {"", "1, 2,", "1, 2, 3, 4, 5, 6,", "1, 2, 3, 4, 5, 6, 7, 8,"})
    EXPECT_EQ(Eval("return {" + items + " ok = 'fine'}"), "+fine\r\n") << items;
}

TEST(LuaBlocks, KeptBlocksCountUntilTheyAreFreed) {
  LuaMemory memory;
  {
    LuaBlocks blocks(&memory);
    std::vector<void*> taken(LuaBlocks::kMostKeptBytes / 16);
    for (void*& block : taken) block = blocks.Resize(nullptr, 0, 30);
    for (void* const block : taken) blocks.Resize(block, 30, 0);
    EXPECT_EQ(memory.bytes, LuaBlocks::kMostKeptBytes);
    blocks.FreeKept();
    EXPECT_EQ(memory.bytes, 0U);
    void* block = std::memcpy(blocks.Resize(nullptr, 0, 4), "abc", 4);
    size_t size = 4;
    for (const size_t next : {16, 17, 256, 257, 5000, 20, 32, 4}) {
      block = blocks.Resize(block, std::exchange(size, next), next);
      EXPECT_STREQ(static_cast<const char*>(block), "abc");
    }
    blocks.Resize(block, size, 0);
  }
  EXPECT_EQ(memory.bytes, 0U);
}

TEST(Sandbox, CollectFreesTheKeptBlocks) {
  LuaMemory memory;
  Sandbox sandbox(&memory, [](lua_State* lua, bool) { lua_newtable(lua); });
  lua_gc(sandbox.lua(), LUA_GCCOLLECT, 0);
  EXPECT_EQ(memory.bytes > sandbox.bytes(), LuaBlocks::kMostKeptBytes > 0);
  sandbox.Collect();
  EXPECT_EQ(memory.bytes, sandbox.bytes());
}

TEST_F(ScriptsTest, IsEndedIfItLoopsForEver) {
  engine_.set_most_steps(1'000'000);
  for (const std::string_view script :
       {"while true do end", "redis.call('set', KEYS[1], 'x'); while true do pcall(error) end",
        "while true do pcall(function() while true do end end) end",
        "local function f() return f() end f()",
        "local function f() while true do end end xpcall(f, f)",
        "local function f() while true do pcall(f) end end coroutine.wrap(f)()",
        "local function f() pcall(coroutine.wrap(f)) pcall(coroutine.wrap(f)) end f()",
        "coroutine.wrap(function() while true do end end)()"}) {
    EXPECT_EQ(Eval(script), ErrorLine("ERR the script ran too long")) << script;
    EXPECT_EQ(keys_.WrittenTo("k"), kLeft);
  }
  EXPECT_EQ(Eval("return 1"), Number(1));
}

TEST_F(ScriptsTest, LeavesNothingWhenItsReplyIsTooDeep) {
  for (const std::string value : {"for i = 1, 1e6 do t = {t} end", "t[1] = t", "t.map = {a = t}"}) {
    EXPECT_EQ(Eval("redis.call('set', KEYS[1], 'x') local t = {} " + value + " return t"),
              ErrorLine("ERR reached lua stack limit"));
    EXPECT_EQ(keys_.WrittenTo("k"), kLeft);
  }
}

// Otherwise the node would stall, and the client would get NOQUORUM.
TEST_F(ScriptsTest, RefusesAStringOfAGigabyteBeforeItIsFilled) {
  *keys_.workspace().meter() = WorkMeter(keys_.settings.inline_work);
  EXPECT_EQ(Eval("redis.call('set', KEYS[1], 'x') return #string.rep('x', 2^30)"),
            ErrorLine("ERR not enough memory"));
  EXPECT_TRUE(keys_.workspace().meter()->Affords(0));
  EXPECT_EQ(keys_.WrittenTo("k"), kLeft);
}

TEST_F(ScriptsTest, CountsTheTimeOfSlowStepsAsWork) {
  // By this stopwatch a millisecond passes between any two checks.
  engine_.set_stopwatch([] {
    static int64_t us = 0;
    return us += 1000;
  });
  const auto is_short = [&](const std::string& script) {
    *keys_.workspace().meter() = WorkMeter(keys_.settings.inline_work);
    Eval(script);
    return keys_.workspace().meter()->Affords(0);
  };
  EXPECT_TRUE(is_short("local s = 'a' for i = 1, 100 do local less = s < 'b' end"));
  EXPECT_FALSE(is_short("local s = 'a' for i = 1, 10000 do local less = s < 'b' end"));
  // Beside a large string the checks come more often.
  EXPECT_FALSE(is_short("local s = ('a'):rep(5e5) for i = 1, 100 do local less = s < 'b' end"));
  EXPECT_TRUE(is_short("local s = 'a' for i = 1, 100 do local less = s < 'b' end"));
}

TEST_F(ScriptsTest, SurvivesEndlessRecursion) {
  EXPECT_TRUE(Eval("return setmetatable({}, {__index = function(t, k) return t[k] + 1 end}).x")
                  .starts_with("-ERR user_script:1: C stack overflow"));
  EXPECT_TRUE(Eval("local function f() return 1 + f() end return f()").starts_with("-ERR"));
  EXPECT_TRUE(Eval("local function f() string.gsub('a', '.', f) end f()").starts_with("-ERR"));
  EXPECT_TRUE(Eval("return string.rep('x', 2e9)").starts_with("-ERR not enough memory"));
  EXPECT_EQ(Eval("return 1"), Number(1));
}

TEST_F(ScriptsTest, ResumesACoroutineWithLittleMemoryLeft) {
  engine_.memory()->most_bytes = 0;
  EXPECT_EQ(Eval("local all = {} for i = 1, 200 do "
                 "all[i] = coroutine.wrap(function(...) coroutine.yield() end) end "
                 "for i = 1, 200 do pcall(all[i], unpack({}, 1, 7000)) end return ('x'):rep(1e7)"),
            ErrorLine("ERR not enough memory"));
  EXPECT_EQ(Eval("return 1"), Number(1));
}

TEST_F(ScriptsTest, TakesNoBytecode) {
  EXPECT_EQ(Eval("return loadstring('\\27Lua') == nil"), Number(1));
  EXPECT_EQ(Eval("return loadstring(string.dump(function() end)) == nil"), Number(1));
}

TEST_F(ScriptsTest, DrawsTheSameChanceFromTheSameSeed) {
  keys_.workspace().Seed(5);
  const std::string first = Eval("return tostring(math.random())");
  keys_.workspace().Seed(5);
  EXPECT_EQ(Eval("return tostring(math.random())"), first);
  EXPECT_NE(Eval("return tostring(math.random())"), first);
}

TEST_F(ScriptsTest, OnlyReadsWhenItSaysSo) {
  EXPECT_EQ(keys_.Run({"eval_ro", "return redis.call('set', KEYS[1], 1)", "1", "k"}).substr(0, 4),
            "-ERR");
  EXPECT_EQ(keys_.WrittenTo("k"), kLeft);
}

}  // namespace
}  // namespace cartwheel
