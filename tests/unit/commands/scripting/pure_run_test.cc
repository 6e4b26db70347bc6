// Tests the bounds of a resolver's run. redis-tests/siblings/test_resolvers.py has the commands.
#include "commands/scripting/pure_run.h"

#include <gtest/gtest.h>

#include <string>

#include "commands/programs.h"
#include "commands/scripting/script_engine.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// Each reading is so much later than the one before.
template <int64_t kStepUs>
int64_t SteppingClock() {
  static int64_t us = 0;
  return us += kStepUs;
}

// The result, or the error.
std::string ResolvedBy(ScriptEngine* engine, const std::string& body, std::string_view value = "") {
  const ProgramSettings settings;
  const Execution::Setting setting{&settings, 0, Resp::k2, false};
  Workspace workspace;
  ProgramOutcome outcome;
  Execution x(*FindProgram("strlen"), {}, 0, setting, &workspace, &outcome);
  const auto result =
      engine->MakePure()->Evaluate(x,
                                   "#!lua name=l\nlocal t = {} for i = 1, 9999 do t[i] = i end\n"
                                   "redis.register_function('f', function(_, values) " +
                                       body + " end)",
                                   "f", {{}, {&value, 1}});
  return result ? *result : result.error().message;
}

TEST(PureRunTest, OnlyCpuTimeCounts) {
  const std::string body = "for i = 1, 1e5 do end return 'done'";
  ScriptEngine engine;
  engine.set_stopwatch(SteppingClock<3000>);
  engine.set_cpu_clock(SteppingClock<10>);
  EXPECT_EQ(ResolvedBy(&engine, body), "done");
  engine.set_cpu_clock(SteppingClock<1000>);
  EXPECT_EQ(ResolvedBy(&engine, body), "it ran too long: it has 100 ms of CPU time");
}

TEST(PureRunTest, TheTimeOfAllocationsCounts) {
  ScriptEngine engine;
  engine.set_cpu_clock(SteppingClock<10'000>);
  EXPECT_EQ(ResolvedBy(&engine, "local s = ('x'):rep(2e5) for i = 1, 99 do t = s .. i end"),
            "it ran too long: it has 100 ms of CPU time");
}

TEST(PureRunTest, ItsMemoryGrowsWithItsValuesAndLeavesOutGarbage) {
  ScriptEngine engine;
  const std::string keeps = "local s = ('x'):rep(1e6) for i = 1, 70 do t[i] = s .. i end return ''";
  EXPECT_EQ(ResolvedBy(&engine, keeps), "not enough memory: it may hold 64 MiB");
  EXPECT_EQ(ResolvedBy(&engine, keeps, std::string(8 << 20, 'v')), "");
  EXPECT_EQ(
      ResolvedBy(&engine, "local s = ('x'):rep(4e6) for i = 1, 40 do t[1] = s .. i end return ''"),
      "");
  EXPECT_EQ(engine.memory()->bytes, 0U);
}

TEST(PureRunTest, LargeRunsGoOneAfterTheOther) {
  struct Sliced {
    Sliced(LuaMemory* memory, size_t bytes)
        : fiber([=, this] {
            PureRun run(&meter, nullptr, memory, 0);
            has_memory = run.MayHold(bytes);
            if (has_memory) run.Spend(1'000'000);
          }) {
      meter.set_takes_turns();
      fiber.Resume();
    }
    Fiber fiber;
    WorkMeter meter{1000, &fiber};
    bool has_memory = false;
  };
  LuaMemory memory;
  Sliced first(&memory, 1 << 20);
  Sliced killed(&memory, 1 << 20);
  Sliced last(&memory, 1 << 20);
  Sliced small(&memory, 100 << 10);
  EXPECT_TRUE(first.has_memory && small.has_memory && last.meter.yields());
  killed.meter.Stop();
  for (Sliced* const run : {&killed, &small, &last, &first}) run->fiber.Resume();
  EXPECT_FALSE(killed.has_memory || last.has_memory);
  while (!last.fiber.done()) last.fiber.Resume();
  EXPECT_TRUE(last.has_memory && memory.large_runs.empty());
}

}  // namespace
}  // namespace cartwheel
