// What the nodes say of being ready and safe to stop, while others fail and return.
#include <gtest/gtest.h>

#include <string>

#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

Health HealthAt(const SmallWorld& ring, int node) {
  return ring.world.node(node).status().JudgeHealth();
}

bool IsSafeAt(const SmallWorld& ring, int node) {
  return HealthAt(ring, node).why_not_safe.empty();
}

struct HealthShape {
  const char* name;
  int nodes;
  uint8_t n, r, w;
  Evicts evicts;
};

WorldOptions OptionsOfHealthShape(const HealthShape& shape) {
  WorldOptions options;
  options.nodes = shape.nodes;
  options.settings.n = shape.n;
  options.settings.r = shape.r;
  options.settings.w = shape.w;
  options.settings.partitions = 16;
  options.evicts = shape.evicts;
  return options;
}

TEST(RingHealth, ACacheWhoseWritesNeedAFallbackRestartsNodeByNode) {
  for (const HealthShape& shape : {HealthShape{"2, 1, 2", 3, 2, 1, 2, Evicts::kAll},
                                   HealthShape{"3, 1, 3", 4, 3, 1, 3, Evicts::kAll}}) {
    SCOPED_TRACE(shape.name);
    SmallWorld ring(OptionsOfHealthShape(shape));
    for (int key = 0; key < 100; ++key) ASSERT_TRUE(ring.Set(0, std::to_string(key), "old"));
    for (int node = 0; node < shape.nodes; ++node) {
      const int other = (node + 1) % shape.nodes;
      for (int ms = 0; !IsSafeAt(ring, node); ms += 10) {
        ASSERT_LT(ms, 60'000) << HealthAt(ring, node).why_not_safe;
        ring.Run(10);
      }
      ring.world.Crash(node, Loss::kAll);
      ring.Run(5000);
      EXPECT_FALSE(HealthAt(ring, other).is_never_safe);
      EXPECT_NE(HealthAt(ring, other).why_not_safe.find("is down"), std::string::npos);
      ASSERT_TRUE(ring.Set(other, std::to_string(node), "new"));
      ring.world.Start(node);
      ring.Run(10);
    }
    ring.Run(10'000);
    for (int key = 0; key < 100; ++key) {
      EXPECT_EQ(ring.Get(0, std::to_string(key)), key < shape.nodes ? "new" : "old") << key;
    }
  }
}

TEST(RingHealth, QuorumsThatCannotSpareANodeAreNeverSafe) {
  for (const HealthShape& shape : {HealthShape{"no other copy", 3, 1, 1, 1, Evicts::kAll},
                                   HealthShape{"no fallback", 2, 2, 1, 2, Evicts::kAll},
                                   HealthShape{"reads need all", 3, 2, 2, 1, Evicts::kAll},
                                   HealthShape{"no cache", 3, 2, 1, 2, WorldOptions().evicts}}) {
    SCOPED_TRACE(shape.name);
    SmallWorld ring(OptionsOfHealthShape(shape));
    EXPECT_TRUE(HealthAt(ring, 1).is_never_safe);
    EXPECT_FALSE(IsSafeAt(ring, 1));
  }
}

TEST(RingHealth, NobodyIsSafeToStopUntilARestartedNodeHasItsWrites) {
  for (const int nodes : {3, 5}) {
    SmallWorld ring(nodes);
    for (int node = 0; node < nodes; ++node) EXPECT_EQ(HealthAt(ring, node).why_not_safe, "");
    ring.world.Crash(0, Loss::kNothing);
    for (int key = 0; key < 200; ++key) ASSERT_TRUE(ring.Set(1, std::to_string(key), "value"));
    EXPECT_NE(HealthAt(ring, 1).why_not_safe.find("is down"), std::string::npos);
    EXPECT_EQ(HealthAt(ring, 1).why_not_ready, "");
    ring.world.Start(0);
    for (int ms = 0; !IsSafeAt(ring, 0) && !IsSafeAt(ring, 1); ++ms) {
      ASSERT_LT(ms, 20'000) << HealthAt(ring, 1).why_not_safe;
      ring.Run(1);
    }
    uint64_t copies = 0;
    for (int node = 0; node < nodes; ++node) {
      copies += ring.world.engine(node).CountKeys(0, 0, kSlotCount - 1).keys;
      EXPECT_EQ(ring.world.node(node).status().counters().hints_pending, 0);
    }
    EXPECT_EQ(copies, 3 * 200);
  }
}

TEST(RingHealth, TheWordOfAnEarlierProcessDoesNotCount) {
  SmallWorld ring(3);
  ring.world.set_anti_entropy(false);
  ring.world.Crash(0, Loss::kNothing);
  ring.Run(10);
  ring.world.Start(0);
  for (int ms = 0; ms < 5000; ++ms) {
    ring.Begin(1, {0, ReadOperation{Key{0, "key"}}});
    ring.Run(1);
    ASSERT_FALSE(IsSafeAt(ring, 1)) << ms;
  }
}

TEST(RingHealth, TheOnlyWayBetweenTwoNodesMayNotStop) {
  SmallWorld ring(3);
  ring.world.network().Swallow(1, 2, true);
  ring.world.network().Swallow(2, 1, true);
  ring.Run(10'000);
  for (int node = 0; node < 3; ++node) {
    EXPECT_EQ(HealthAt(ring, node).why_not_ready, "");
    EXPECT_FALSE(IsSafeAt(ring, node)) << node;
  }
}

TEST(RingHealth, FallbacksCountForReadinessOnly) {
  SmallWorld ring(5);
  for (const int node : {0, 1, 2}) ring.world.Crash(node, Loss::kNothing);
  ring.Run(5000);
  EXPECT_EQ(HealthAt(ring, 3).why_not_ready, "");
  EXPECT_GT(HealthAt(ring, 3).partitions_below_quorum, 0);
  EXPECT_FALSE(IsSafeAt(ring, 3));
  EXPECT_TRUE(ring.Set(3, "key", "value"));
  ring.world.Crash(4, Loss::kNothing);
  ring.Run(5000);
  EXPECT_NE(HealthAt(ring, 3).why_not_serving, "");
}

TEST(RingHealth, AFullDiskIsNoReplicaForWrites) {
  SmallWorld ring(3);
  ring.world.SetFull(0, true);
  ring.Run(2000);
  EXPECT_TRUE(IsSafeAt(ring, 0));
  EXPECT_NE(HealthAt(ring, 1).why_not_safe.find("is full"), std::string::npos);
  EXPECT_EQ(HealthAt(ring, 1).why_not_ready, "");
  ring.world.SetFull(2, true);
  ring.Run(2000);
  EXPECT_NE(HealthAt(ring, 1).why_not_ready, "");
  EXPECT_EQ(HealthAt(ring, 1).why_not_serving, "");
}

}  // namespace
}  // namespace cartwheel::sim
