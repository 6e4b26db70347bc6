// Nodes stop and start again, as in an upgrade, while clients count.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

constexpr int kNodes = 3;
constexpr int kKeys = 20;

class APlannedRestart : public testing::Test {
 protected:
  // Each millisecond, sends one INCR through every node but `except`.
  void Count(int ms, int except = -1) {
    for (int i = 0; i < ms; ++i) {
      for (int node = 0; node < kNodes; ++node) {
        if (node == except) continue;
        const std::string key = "counter" + std::to_string(next_++ % kKeys);
        ring_.Begin(node, {0, MakeProgram({0, key}, {"incr", key})});
        ++asked_;
      }
      ring_.Run(1);
      Judge();
    }
  }

  void Judge() {
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* done = std::get_if<ProgramAnswer>(&answer.result);
      ASSERT_NE(done, nullptr) << "refused, or nobody knows: " << answer.result.index();
      ++answered_;
    }
  }

  SmallWorld ring_{kNodes};
  int next_ = 0;
  int asked_ = 0;
  int answered_ = 0;
};

TEST_F(APlannedRestart, RefusesNoProgramAndRunsNoneTwice) {
  for (int node = 0; node < kNodes; ++node) {
    Count(300);
    ring_.world.End(node);
    while (ring_.world.IsUp(node)) Count(1, node);
    Count(500, node);
    ring_.world.Start(node);
    Count(1000);
  }
  ring_.Run(2000);
  Judge();
  EXPECT_EQ(answered_, asked_);
  int sum = 0;
  for (int i = 0; i < kKeys; ++i) sum += std::stoi(ring_.Get(0, "counter" + std::to_string(i)));
  EXPECT_EQ(sum, asked_);
}

// The next home is far from the stopping one, so it is the last to hear of the stop. It passes the
// first programs on, and gets them back.
TEST_F(APlannedRestart, KeepsTheOrderOfProgramsThatComeBack) {
  const Key key{0, "counter"};
  const uint16_t slot = PositionOf(key.db, key.bytes, ring_.world.keys()).slot;
  const auto replica = [&](size_t rank) {
    return ring_.world.IndexOf(ring_.world.node(0).cluster().ring().Replicas(slot)[rank]);
  };
  const int home = replica(0);
  const int coordinator = replica(2);
  ring_.world.network().SetDistance(home, replica(1), 20'000);
  ring_.world.End(home);
  ring_.Run(5);  // only the coordinator has heard of it
  constexpr size_t kIncrements = 100;
  for (size_t i = 0; i < kIncrements; ++i) {
    ring_.Begin(coordinator, {0, MakeProgram(key, {"incr", key.bytes})});
    ring_.Run(1);
  }
  ring_.Run(1000);
  size_t count = 0;
  for (const auto& [id, answer] : ring_.Take()) {
    const auto* done = std::get_if<ProgramAnswer>(&answer.result);
    ASSERT_NE(done, nullptr);
    ASSERT_EQ(TextOf(done->outcome.reply), std::to_string(++count));
  }
  EXPECT_EQ(count, kIncrements);
  EXPECT_FALSE(ring_.world.IsUp(home));
}

// With R = 1 a home reads only its own copy. Its peers' regular pings come at any moment.
TEST(AReturningHome, HasItsHintsBeforeItRunsPrograms) {
  WorldOptions options;
  options.nodes = 4;
  options.settings.r = 1;
  options.settings.w = 3;
  options.anti_entropy = false;
  SmallWorld ring(options);
  const Key key{0, "counter"};
  const uint16_t slot = PositionOf(key.db, key.bytes, ring.world.keys()).slot;
  const int home = ring.world.IndexOf(ring.world.node(0).cluster().ring().Replicas(slot).front());
  const int other = (home + 1) % options.nodes;
  for (int count = 1; count <= 5; ++count) {
    ring.world.Crash(home, Loss::kNothing);
    ring.Run(2000 + 100 * count);
    ring.Ask(other, {0, MakeProgram(key, {"incr", key.bytes})});
    ring.world.Start(home);
    ring.Run(100);
    const Answer answer = ring.Ask(other, {0, MakeProgram(key, {"get", key.bytes})});
    EXPECT_EQ(TextOf(std::get<ProgramAnswer>(answer.result).outcome.reply), std::to_string(count));
  }
}

}  // namespace
}  // namespace cartwheel::sim
