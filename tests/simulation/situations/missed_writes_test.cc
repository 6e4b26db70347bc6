// A first replica that has missed increments comes back. A plain SET must still reset them.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class AFirstReplicaReturns : public testing::Test {
 protected:
  AFirstReplicaReturns() {
    const Node& node = ring_.world.node(0);
    first_ = ring_.world.IndexOf(node.cluster().ring().PreferenceList(node.keys().SlotOf(key_))[0]);
    other_ = (first_ + 1) % 3;
    EXPECT_EQ(Ask("incr"), "1");
    ring_.world.set_anti_entropy(false);
  }

  std::string Ask(std::string_view command) {
    const Answer answer = ring_.Ask(other_, {0, MakeProgram(key_, {command, key_.bytes})});
    const auto* const done = std::get_if<ProgramAnswer>(&answer.result);
    return done != nullptr ? TextOf(done->outcome.reply) : "failed";
  }
  void CountUntil(int64_t until_us) {
    int counted = 0;
    for (; ring_.world.now_us() < until_us; ring_.Run(20)) counted += Ask("incr") != "failed";
    EXPECT_GT(counted, 5);
  }
  uint64_t PassedOn() const { return ring_.world.node(first_).status().counters().mints_passed_on; }

  void ExpectThatASetResets() {
    ASSERT_TRUE(ring_.Set(first_, key_.bytes, "0"));
    EXPECT_EQ(Ask("get"), "0");
    ring_.world.set_anti_entropy(true);
    ring_.Run(10'000);
    EXPECT_EQ(Ask("get"), "0");
    const uint64_t before = PassedOn();
    ASSERT_TRUE(ring_.Set(first_, key_.bytes, "1"));
    EXPECT_EQ(PassedOn(), before) << "it has compared its data";
  }

  const Key key_{0, "k"};
  SmallWorld ring_{3};
  int first_ = 0;
  int other_ = 0;
};

TEST_F(AFirstReplicaReturns, FromAPause) {
  const int64_t until_us = ring_.world.now_us() + 2'000'000;
  ring_.world.Pause(first_, until_us);
  CountUntil(until_us - 100'000);
  ring_.world.RunUntil(until_us);
  ExpectThatASetResets();
}

TEST_F(AFirstReplicaReturns, FromANetworkPartition) {
  for (const int node : {other_, (other_ + 1) % 3}) {
    ring_.world.network().Cut(first_, node, FaultKind::kTwoWayCut);
    ring_.world.network().Cut(node, first_, FaultKind::kTwoWayCut);
  }
  CountUntil(ring_.world.now_us() + 6'000'000);
  ring_.world.network().Heal();
  ring_.Run(3000);
  ExpectThatASetResets();
}

// The others have written nothing without it.
TEST_F(AFirstReplicaReturns, UnlessOnlyOnePeerWasAway) {
  ring_.world.Pause((other_ + 1) % 3, ring_.world.now_us() + 5'000'000);
  ring_.Run(8000);
  const uint64_t before = PassedOn();
  ASSERT_TRUE(ring_.Set(first_, key_.bytes, "0"));
  EXPECT_EQ(PassedOn(), before);
}

}  // namespace
}  // namespace cartwheel::sim
