// One frame with a made-up cluster state, sent to a ring that holds data.
#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "cluster/membership/control_messages.h"
#include "cluster/ring/state_changes.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

constexpr int kForgedKeys = 60;

std::string KeyOf(int i) { return "key" + std::to_string(i); }

void ExpectAllThere(SmallWorld& ring) {
  for (int i = 0; i < kForgedKeys; ++i) {
    for (int node = 0; node < 3; ++node) {
      ASSERT_EQ(ring.Get(node, KeyOf(i)), "v" + std::to_string(i)) << "node " << node;
    }
  }
}

// Forged states: the ring belongs to the sender alone, it has forgotten everything, and so on.
std::vector<std::string> Forgeries(const ClusterState& real) {
  const NodeId sender = World::IdOf(1);
  std::vector<ClusterState> states;
  ClusterState alone = NewRing(real.ring_id, real.settings, *real.Find(sender), 0);
  alone.context_key = real.context_key;
  while (alone.epoch < real.epoch + 1000) alone = WithFlush(alone, 0, 1, {sender, 0});
  states.push_back(alone);
  ClusterState last = real;
  last.epoch = UINT64_MAX;
  for (size_t i = 0; i < last.history.size(); ++i) last.history[i].epoch = UINT64_MAX - i;
  states.push_back(last);
  states.push_back(WithFlush(real, kAllDbs, UINT64_MAX >> 2, {sender, 0}));
  ClusterState foreign = WithFlush(real, kAllDbs, 1, {sender, 0});
  foreign.context_key.fill('x');
  states.push_back(foreign);
  ClusterState empty = WithFlush(real, kAllDbs, 1, {sender, 0});
  empty.serving = {};
  states.push_back(empty);
  ClusterState nobody = WithFlush(real, kAllDbs, 1, {sender, 0});
  nobody.members.clear();
  states.push_back(nobody);
  std::vector<std::string> frames;
  for (const ClusterState& state : states) {
    std::string bytes;
    EncodeState(state, &bytes);
    frames.push_back(EncodeControl(StatePush{false, false, bytes}));
    frames.push_back(
        EncodeControl(Accept{real.ring_id, real.epoch + 1, {uint64_t{1} << 20, sender}, bytes}));
  }
  return frames;
}

TEST(AForgedClusterState, LosesNothingAndStopsNobodyAlsoAfterARestart) {
  SmallWorld ring(3, true);
  for (int i = 0; i < kForgedKeys; ++i)
    ASSERT_TRUE(ring.Set(i % 3, KeyOf(i), "v" + std::to_string(i)));
  const ClusterState before = ring.world.node(0).cluster().state();
  for (const std::string& frame : Forgeries(before)) {
    for (const int to : {0, 2}) {
      ring.world.network().Send(ring.world.now_us(), 1, to, false, frame);
    }
  }
  ring.Run(10'000);
  EXPECT_GT(ring.world.node(0).status().counters().states_refused, 6U);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(ring.world.node(node).cluster().state(), before);
  ExpectAllThere(ring);
  for (int node = 0; node < 3; ++node) {
    ring.world.Crash(node, Loss::kNothing);
    ring.world.Start(node);
  }
  ring.Run(10'000);
  ExpectAllThere(ring);
  EXPECT_FALSE(ring.world.broken().has_value()) << *ring.world.broken();
}

}  // namespace
}  // namespace cartwheel::sim
