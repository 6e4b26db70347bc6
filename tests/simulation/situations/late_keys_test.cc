// Programs that name a key late, while other clients write. MOVE names the key of the other
// database only once it runs.
#include <gtest/gtest.h>

#include <string>

#include "tests/releases.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

constexpr int kLateNodes = 3;

// A ring whose databases share the slot of a key.
WorldOptions OneSlotForAllDatabases() {
  WorldOptions options;
  options.nodes = kLateNodes;
  options.settings.keys.together = {};
  return options;
}

// Counts atomically how many of the two databases hold the ball.
ProgramOperation CountBalls() {
  ProgramCall call;
  call.transaction = true;
  for (const uint32_t db : {0U, 1U}) {
    call.commands.push_back({db, FindProgram("exists"), {"exists", "ball"}});
  }
  ProgramOperation program{{0, "ball"}, {}};
  std::string encoded;
  EncodeCall(call, &encoded);
  program.call = std::move(encoded);
  return program;
}

TEST(LateKeys, ABallThatAllThrowIsAlwaysInOneDatabase) {
  SmallWorld ring(OneSlotForAllDatabases());
  ASSERT_TRUE(ring.Set(0, "ball", "v"));
  std::map<uint64_t, bool> is_count;
  int moves = 0;
  const auto judge = [&] {
    for (const auto& [id, answer] : ring.Take()) {
      const auto* done = std::get_if<ProgramAnswer>(&answer.result);
      ASSERT_NE(done, nullptr) << answer.result.index();
      const std::string& reply = done->outcome.reply;
      if (!is_count[id]) {
        moves += reply == ":1\r\n" ? 1 : 0;
        continue;
      }
      EXPECT_TRUE(reply == ":1\r\n:0\r\n" || reply == ":0\r\n:1\r\n") << reply;
    }
  };
  for (int i = 0; i < 1000; ++i) {
    const uint32_t from = i % 2 == 0 ? 0 : 1;
    const std::string to = std::to_string(1 - from);
    is_count[ring.Begin(i % kLateNodes, {0, MakeProgram({from, "ball"}, {"move", "ball", to})})] =
        false;
    is_count[ring.Begin((i + 1) % kLateNodes, {0, CountBalls()})] = true;
    // Others write the same key, without moving it.
    is_count[ring.Begin((i + 2) % kLateNodes,
                        {0, MakeProgram({from, "ball"}, {"set", "ball", "w", "XX"})})] = false;
    ring.Run(1);
    judge();
  }
  ring.Run(2000);
  judge();
  EXPECT_GT(moves, 100);
}

TEST(LateKeys, EqualSumsOfTheSlotSpareTheirQuestions) {
  WorldOptions options;
  options.nodes = kLateNodes;
  options.anti_entropy = false;
  options.release = kLastRelease;  // a vote covers late keys anyway
  SmallWorld ring(options);
  const Key key = {1, "a"};
  const uint16_t slot = PositionOf(key.db, key.bytes, ring.world.keys()).slot;
  const int home = ring.world.IndexOf(ring.world.node(0).cluster().ring().Replicas(slot)[0]);
  int questions = 0;
  ring.world.set_trace(
      [&](const std::string& line) { questions += line.find(" confirm a") != std::string::npos; });
  const auto run = [&] {
    const Answer answer = ring.Ask(
        home,
        {0, MakeProgram(key, {"eval", "return redis.call('incr', 'b') + redis.call('incr', 'c')",
                              "1", "a"})});
    ring.Run(20);
    return TextOf(std::get<ProgramAnswer>(answer.result).outcome.reply);
  };
  EXPECT_EQ(run(), "2");
  EXPECT_EQ(questions, 1);

  // The home misses a write. Then the sums differ, and it must ask.
  const int other = (home + 1) % kLateNodes;
  ring.world.network().Swallow(other, home, true);
  ring.Ask(other, {0, PutOperation{.key = {1, "c"}, .context = {}, .bytes = "10"}});
  ring.world.network().Swallow(other, home, false);
  EXPECT_EQ(run(), "13");
}

}  // namespace
}  // namespace cartwheel::sim
