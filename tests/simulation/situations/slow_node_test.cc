// The simulator's own rules for a node that is slow.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

TEST(ASlowNode, TakesItsClientsOperationsInTheirOrder) {
  constexpr int64_t kTurnUs = 1000;
  SmallWorld ring(1);
  const auto count = [&ring] { ring.Begin(0, {0, MakeProgram({0, "n"}, {"incr", "n"})}); };
  ring.world.SetSlow(0, kTurnUs);
  ring.world.Call(ring.world.now_us() + kTurnUs, count);  // just as the first turn ends
  count();
  count();
  ring.Run(100);
  int answers = 0;
  for (const auto& [id, answer] : ring.Take()) {
    EXPECT_EQ(TextOf(std::get<ProgramAnswer>(answer.result).outcome.reply),
              std::to_string(++answers));
  }
  EXPECT_EQ(answers, 3);
}

}  // namespace
}  // namespace cartwheel::sim
