// Programs on a node without peers.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "cluster/node/full_context.h"
#include "cluster/requests/coordinator.h"
#include "storage/memory/memory_engine.h"
#include "tests/simulation/programs.h"
#include "tests/unit/cluster/replica/fragile_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

// A program whose client may wait never runs in place.
constexpr bool kInRound = true;

TEST(CoordinatorAlone, OnlyTheProgramsThatNameALostRecordFail) {
  NodeOptions options;
  options.id = 1;
  FragileEngine engine;
  FullContext context(options, &engine, Births(0, 0));
  const ClusterState state = RingOf(1);
  context.state = &state;
  context.ring.emplace(state);
  Coordinator coordinator(&context);
  engine.unreadable = context.Locate(0, "{slot}lost").position;

  Effects effects;
  const NodeStep step{{1000, 1000}, &effects};
  const std::map<uint64_t, std::string> keys = {
      {1, "{slot}lost"}, {2, "{slot}other"}, {3, "third"}};
  for (const auto& [client, key] : keys) {
    coordinator.Start(step, client, sim::MakeProgram({0, key}, {"incr", key}, kInRound));
  }
  coordinator.EndTurn(step);
  std::map<uint64_t, bool> ran;
  for (const Answer& answer : effects.answers) {
    ran[answer.id] = std::holds_alternative<ProgramAnswer>(answer.result);
  }
  const std::map<uint64_t, bool> expected = {{1, false}, {2, true}, {3, true}};
  EXPECT_EQ(ran, expected);
  EXPECT_FALSE(coordinator.HasRounds());
}

// The first program is answered while its round begins. That lets the second one go on.
TEST(CoordinatorAlone, AProgramThatAnAnswerLetsGoOnHasARoundOfItsOwn) {
  NodeOptions options;
  options.id = 1;
  MemoryEngine engine;
  FullContext context(options, &engine, Births(0, 0));
  const ClusterState state = RingOf(1);
  context.state = &state;
  context.ring.emplace(state);
  Coordinator coordinator(&context);

  Effects effects;
  const NodeStep step{{1000, 1000}, &effects};
  const auto count = [&](uint64_t client) {
    coordinator.Start(step, client, sim::MakeProgram({0, "key"}, {"incr", "key"}, kInRound));
  };
  count(1);
  coordinator.Hold(step);
  count(2);
  coordinator.GoOn(step);
  coordinator.EndTurn(step);
  ASSERT_EQ(effects.answers.size(), 2U);
  EXPECT_EQ(sim::TextOf(std::get<ProgramAnswer>(effects.answers[1].result).outcome.reply), "2");
  EXPECT_FALSE(coordinator.HasRounds());
}

}  // namespace
}  // namespace cartwheel
