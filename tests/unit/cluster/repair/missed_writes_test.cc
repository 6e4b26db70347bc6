#include "cluster/repair/missed_writes.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/cluster/repair/replica_peers.h"

namespace cartwheel {
namespace {

constexpr int64_t kUntilRepaired = 600'000;
constexpr int kMissedKeys = 20'000;

std::string Tagged(int number) { return "{tag}" + std::to_string(number); }

// Both nodes have all keys; then node 1 does not hear node 2 any more.
void Part(ReplicaPeers* peers) {
  for (int i = 0; i < kMissedKeys; ++i) peers->SetAll(Tagged(i), "v");
  peers->Run(10'000);
  peers->Call(1, [peers](const NodeStep& step) {
    (*peers)[1].context.liveness.Heard(2, step.now.mono_us);
    (*peers)[1].anti_entropy.OnDown(step, 2);
  });
}

void Meet(ReplicaPeers* peers) {
  peers->ForgetTraffic();
  peers->Call(2, [peers](const NodeStep& step) { (*peers)[2].anti_entropy.OnAlive(step, 1); });
  peers->Run(kUntilRepaired);
}

TEST(MissedWritesTest, AReturningNodeGetsItsMissedWritesAndLittleElse) {
  for (const int every : {10, 100}) {
    ReplicaPeers peers;
    Part(&peers);
    uint64_t bytes = 0;
    for (int i = 0; i < kMissedKeys; i += every) {
      std::string encoded;
      EncodeObject(peers.Set(1, Tagged(i), "newer"), &encoded);
      bytes += Tagged(i).size() + encoded.size();
    }
    Meet(&peers);
    EXPECT_TRUE(peers.Equal());
    EXPECT_EQ(peers.sent[MergeRequest::kType], 0U);
    // The compared sums take about as many bytes as these small objects.
    EXPECT_LT(peers.wire_bytes, 2 * bytes + (32 << 10));
    EXPECT_LT(peers.largest_frame, 64U << 10);
    EXPECT_EQ(peers[2].counters().anti_entropy_keys_repaired,
              static_cast<uint64_t>(kMissedKeys / every));
  }
}

TEST(MissedWritesTest, TheComparisonFindsWhatIsLeft) {
  ReplicaPeers peers;
  peers.Set(1, "older than the absence", "v");
  Part(&peers);
  peers.Set(1, "missed", "v");
  peers.Set(1, "large", std::string(100'000, 'v'));
  peers.Set(2, "written there", "v");
  Meet(&peers);
  EXPECT_TRUE(peers.Equal());
  EXPECT_EQ(peers.Get(2, "missed"), "v");
  EXPECT_EQ(peers.Get(1, "written there"), "v");
}

// It compares as soon as the peer lives again: the next absence begins anew.
TEST(MissedWritesTest, AnAbsenceIsOverWhenEitherSideHasCompared) {
  const auto bytes_of_repair = [](bool was_away_before) {
    ReplicaPeers peers;
    if (was_away_before) {
      Part(&peers);
      peers.Call(1, [&](const NodeStep& step) { peers[1].anti_entropy.OnAlive(step, 2); });
      peers.Run(kUntilRepaired);
    }
    Part(&peers);
    for (int i = 0; i < 1000; ++i) peers.Set(1, Tagged(i), "missed");
    Meet(&peers);
    EXPECT_TRUE(peers.Equal());
    return peers.wire_bytes;
  };
  const uint64_t bytes = bytes_of_repair(true);
  EXPECT_LT(bytes, 200'000U);
  EXPECT_LT(bytes, bytes_of_repair(false) * 105 / 100);
}

TEST(MissedWritesTest, TheyComeAtTheRateOfRepairs) {
  ReplicaPeers peers(2, 256, [](NodeOptions* options) { options->repair_rate_bytes = 100'000; });
  Part(&peers);
  for (int i = 0; i < 3000; ++i) peers.Set(1, Tagged(i), std::string(100, 'v'));
  peers.ForgetTraffic();
  peers.Call(2, [&](const NodeStep& step) { peers[2].anti_entropy.OnAlive(step, 1); });
  peers.Run(3000);
  EXPECT_LT(peers.wire_bytes, 400'000U);
  EXPECT_GT(peers.wire_bytes, 200'000U);
  peers.Run(kUntilRepaired);
  EXPECT_TRUE(peers.Equal());
}

TEST(MissedWritesTest, AHigherRateEndsTheWaitForTheOldOne) {
  ReplicaPeers peers(2, 256, [](NodeOptions* options) { options->repair_rate_bytes = 1; });
  Part(&peers);
  for (int i = 0; i < 3000; ++i) peers.Set(1, Tagged(i), std::string(100, 'v'));
  peers.Call(2, [&](const NodeStep& step) { peers[2].anti_entropy.OnAlive(step, 1); });
  peers.Run(10'000);
  EXPECT_FALSE(peers.Equal());
  for (const NodeId id : {1, 2}) peers[id].anti_entropy.SetRate(16 << 20);
  peers.Run(3000);
  EXPECT_TRUE(peers.Equal());
}

}  // namespace
}  // namespace cartwheel
