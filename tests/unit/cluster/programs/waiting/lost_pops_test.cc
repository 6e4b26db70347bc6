// Elements that go back, because the client of their pop may not have got them.
#include "cluster/programs/waiting/lost_pops.h"

#include <gtest/gtest.h>

#include "cluster/programs/waiting/pop_keeper.h"
#include "tests/simulation/programs.h"
#include "tests/times.h"
#include "tests/unit/cluster/requests/lone_coordinator.h"

namespace cartwheel {
namespace {

constexpr std::string_view kReply = "*2\r\n$1\r\nq\r\n$3\r\njob\r\n";

TEST(LostPopsTest, AnElementGoesBackHoweverOftenTheOutcomeIsUnknown) {
  LostPops pops(nullptr);
  const Key key{0, "q"};
  Effects effects;
  NodeStep step{{}, &effects};
  pops.Add(1, key, sim::MakeProgram(key, {"blpop", "q", "0"}).call, step.now);
  pops.Found(1, kReply, step.now);
  for (int tries = 0; tries < 10; ++tries, step.now.mono_us += 10'000'000) {
    ASSERT_EQ(pops.Tick(step).size(), 1U) << tries;
    pops.OnPutBack(1, Unknown{});
  }
}

TEST(LostPopsTest, AnElementGoesBackUntilSomeNodeHasStoredIt) {
  LostPops pops(nullptr);
  const Key key{0, "q"};
  Effects effects;
  NodeStep step{{}, &effects};
  pops.Add(1, key, sim::MakeProgram(key, {"blpop", "q", "0"}).call, step.now);
  pops.Found(1, kReply, step.now);
  for (const NoQuorum result : {NoQuorum{'R', 2, 1}, NoQuorum{'W', 2, 0}, NoQuorum{'W', 2, 1}}) {
    ASSERT_EQ(pops.Tick(step).size(), 1U);
    pops.OnPutBack(1, result);
    step.now.mono_us += 10'000'000;
  }
  EXPECT_TRUE(pops.Tick(step).empty());
}

class PopKeeperTest : public LoneCoordinator {
 protected:
  PopKeeperTest() : LoneCoordinator(1) { Know(RingOf(2)); }

  LostPops lost_{&context_};
  PopKeeper keeper_{&context_, &lost_};
};

TEST_F(PopKeeperTest, PopsWaitUntilLostPopsHasRoomForThem) {
  constexpr int kSeconds = 5;
  constexpr size_t kPops = LostPops::kMostPops + 100;
  const ProgramOperation pop = sim::MakeProgram({0, "q"}, {"blpop", "q", "0"});
  Effects effects;
  NodeStep step{{kMs, 1}, &effects};
  for (uint64_t name = 1; name <= kPops; ++name) {
    keeper_.Keep(2, name, pop.call, kReply, 0, step.now);
  }
  context_.transit.Waited(2, {.run = 2}, step.now.mono_us);  // the coordinator has started again
  size_t put_back = 0;
  for (int second = 0; second < kSeconds; ++second) {
    step.now.mono_us += 1000 * kMs;
    keeper_.Tick(step);
    lost_.Add(1, pop.key, pop.call, step.now);  // a pop of this node's own client
    lost_.Found(1, kReply, step.now);
    for (const auto& [name, program] : lost_.Tick(step)) {
      lost_.OnPutBack(name, ProgramAnswer{});
      ++put_back;
    }
  }
  EXPECT_EQ(put_back, kPops + kSeconds);
  EXPECT_EQ(context_.counters.pops_put_back, kPops);
}

}  // namespace
}  // namespace cartwheel
