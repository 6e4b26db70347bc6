// Tests the refill of a cache in situations that the seeds seldom reach.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "cluster/cache/missed_partitions.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

// A cache with R = W = a majority of N, some keys, and two spares.
class FilledCache : public SmallWorld {
 public:
  static constexpr int kKeys = 600;

  FilledCache(int nodes, uint8_t n) : SmallWorld(Shape(nodes, n)) {
    for (int key = 0; key < kKeys; ++key) Set(0, NameOf(key), "old");
  }

  static std::string NameOf(int key) { return "key" + std::to_string(key); }
  uint64_t Held(int node) const { return world.engine(node).stats().records; }
  bool CatchesUp(int node) const {
    return world.node(node).status().VitalsOf(World::IdOf(node)).catches_up;
  }
  int Hits(int node) {
    int hits = 0;
    for (int key = 0; key < kKeys; ++key) hits += Get(node, NameOf(key)).empty() ? 0 : 1;
    return hits;
  }
  void Restart(int node) {
    world.Crash(node, Loss::kAll);
    world.Start(node);
  }
  template <typename Condition>
  void RunUntil(const Condition& holds) {
    for (int ms = 0; ms < 60'000 && !holds(); ++ms) Run(1);
    ASSERT_TRUE(holds());
  }
  bool Rests(size_t members) const {
    const ClusterState& state = world.node(0).cluster().state();
    return state.members.size() == members && !state.in_motion();
  }

 private:
  static WorldOptions Shape(int nodes, uint8_t n) {
    WorldOptions options;
    options.nodes = nodes;
    options.spares = 2;
    options.settings.n = n;
    options.settings.r = options.settings.w = static_cast<uint8_t>(n / 2 + 1);
    options.settings.partitions = 16;
    options.evicts = Evicts::kAll;
    return options;
  }
};

TEST(CacheRefill, NoNodeMayStopUntilTheReturnedOneHasItsKeys) {
  FilledCache cache(3, 3);
  cache.Restart(0);
  cache.Run(100);
  cache.RunUntil([&] { return cache.world.node(1).status().JudgeHealth().why_not_safe.empty(); });
  EXPECT_EQ(cache.Held(0), FilledCache::kKeys);
}

TEST(CacheRefill, AnOldVersionThatOnlyOneReplicaHoldsDoesNotSpread) {
  FilledCache cache(3, 3);
  const Key key{0, FilledCache::NameOf(0)};
  const Position place = cache.world.node(0).keys().Place(key);
  // Node 2 misses the write, and the only node with a note for it dies.
  cache.world.network().Swallow(0, 2, true);
  cache.world.network().Swallow(2, 0, true);
  cache.Begin(0, {0, PutOperation{key, std::nullopt, Kind::kValue, "new"}});
  cache.Run(20);
  cache.world.Evict(1, place);
  cache.Restart(0);
  cache.world.network().Swallow(0, 2, false);
  cache.world.network().Swallow(2, 0, false);
  cache.Run(30'000);
  ASSERT_TRUE(cache.world.engine(2).Written(place).ends_with("old"));
  EXPECT_EQ(cache.Held(0), FilledCache::kKeys - 1);
  EXPECT_EQ(cache.Get(0, key.bytes), "");
}

TEST(CacheRefill, ABusyHashWhoseDeltasWereDeclinedComesBack) {
  FilledCache cache(3, 3);
  const Key key{0, "hash"};
  const auto home =
      cache.world.node(0).cluster().ring().Replicas(cache.world.node(0).keys().SlotOf(key)).front();
  const int other = (cache.world.IndexOf(home) + 1) % 3;
  cache.Ask(0, {0, MakeProgram(key, {"hset", "hash", "first", "1"})});
  cache.Restart(other);
  cache.RunUntil([&] {
    cache.Ask(cache.world.IndexOf(home), {0, MakeProgram(key, {"hincrby", "hash", "f", "1"})});
    return !cache.CatchesUp(other);
  });
  EXPECT_EQ(cache.Held(other), FilledCache::kKeys + 1);
}

TEST(CacheRefill, AReturningNodeIsNoHomeAndNotReadyUntilItHasItsKeys) {
  FilledCache cache(3, 3);
  cache.world.Reconfigure(0, [](LiveOptions* options) { options->transfer_rate_bytes = 5000; });
  cache.Restart(0);
  cache.RunUntil([&] { return cache.world.node(0).status().JudgeHealth().why_not_ready.empty(); });
  EXPECT_EQ(cache.Held(0), FilledCache::kKeys);
}

TEST(CacheRefill, ItRestsWhileAPeerIsAwayAndGoesOnAtItsReturn) {
  FilledCache cache(3, 3);
  cache.Restart(0);
  cache.RunUntil([&] { return cache.Held(0) > 0; });
  cache.world.Pause(1, cache.world.now_us() + 20'000'000);
  cache.Run(15'000);
  EXPECT_FALSE(cache.CatchesUp(0));
  EXPECT_LT(cache.Held(0), FilledCache::kKeys);
  cache.Run(15'000);
  EXPECT_EQ(cache.Held(0), FilledCache::kKeys);
}

TEST(CacheRefill, ANodeThatWasCutOffGetsTheKeysThatItsNotesCost) {
  FilledCache cache(3, 3);
  const auto cut = [&](bool is_cut) {
    for (const int peer : {0, 1}) {
      cache.world.network().Swallow(2, peer, is_cut);
      cache.world.network().Swallow(peer, 2, is_cut);
    }
  };
  cut(true);
  cache.Run(10'000);
  for (int key = 0; key < FilledCache::kKeys; ++key) cache.Set(0, FilledCache::NameOf(key), "new");
  cut(false);
  cache.Run(30'000);
  EXPECT_EQ(cache.Held(2), FilledCache::kKeys);
}

TEST(CacheRefill, AMotionWaitsForTheOnlyHolderOfTheKeys) {
  FilledCache cache(3, 1);
  cache.world.Start(3);
  cache.RunUntil([&] { return cache.Held(3) > 0; });
  cache.world.Pause(1, cache.world.now_us() + 20'000'000);
  cache.Run(15'000);
  EXPECT_EQ(cache.world.node(3).cluster().WaitsFor(), std::vector{World::IdOf(1)});
  cache.RunUntil([&] { return cache.Rests(4); });
  EXPECT_EQ(cache.Hits(0), FilledCache::kKeys);
}

// A coordinator with the old placement does not send its write to the gainer.
TEST(CacheRefill, AGainerReadsNoKeyWhileEarlierWritesMayBeUnderWay) {
  FilledCache cache(4, 3);
  cache.Run(10'000);
  const uint64_t held = cache.Held(0);
  const int64_t began_us = cache.world.now_us();
  cache.Begin(3, {0, LeaveOperation{}});
  cache.RunUntil([&] { return cache.Held(0) > held; });
  EXPECT_GE((cache.world.now_us() - began_us) / 1000, 4 * LiveOptions().replica_timeout_ms);
  cache.RunUntil([&] { return cache.Rests(3); });
  EXPECT_EQ(cache.Held(0), FilledCache::kKeys);
}

TEST(CacheRefill, AJoinRightAfterAnotherCostsNoKey) {
  FilledCache cache(3, 1);
  cache.world.Start(3);
  cache.RunUntil([&] { return cache.Rests(4); });
  cache.world.Start(4);
  cache.RunUntil([&] { return cache.Rests(5); });
  EXPECT_EQ(cache.Hits(0), FilledCache::kKeys);
}

using RingsByPlacement = std::map<uint64_t, ClusterState>;

// A spare joins and leaves, twice.
RingsByPlacement RingsOfJoinsAndLeaves() {
  FilledCache cache(3, 1);
  RingsByPlacement rings;
  const auto note_until_rest = [&](size_t members) {
    cache.RunUntil([&] {
      rings.try_emplace(cache.world.node(0).cluster().state().placement_version,
                        cache.world.node(0).cluster().state());
      return cache.Rests(members);
    });
  };
  for (const int spare : {3, 4}) {
    cache.world.Start(spare);
    note_until_rest(4);
    cache.Begin(spare, {0, LeaveOperation{}});
    note_until_rest(3);
  }
  return rings;
}

TEST(MissedPartitions, NamesEachPartitionThatWasLostInASkippedPlacement) {
  const RingsByPlacement rings = RingsOfJoinsAndLeaves();
  const NodeId node = World::IdOf(0);
  int regained = 0;
  for (auto first = rings.begin(); first != rings.end(); ++first) {
    const Ring before(first->second);
    for (auto last = std::next(first); last != rings.end(); ++last) {
      KnownRing now;
      now.state = &last->second;
      now.ring.emplace(last->second);
      const std::vector<uint32_t> missed = MissedPartitions(&before, now, node);
      for (uint32_t partition = 0; partition < before.partition_count(); ++partition) {
        const uint16_t slot = before.FirstSlot(partition);
        const bool is_back = now.Holds(slot, node) && std::any_of(first, last, [&](auto& entry) {
                               return !Ring(entry.second).Holds(slot, node);
                             });
        regained += is_back && before.Holds(slot, node) ? 1 : 0;
        if (!is_back && last->first > first->first + 1) continue;
        EXPECT_EQ(std::ranges::binary_search(missed, partition), is_back);
      }
    }
  }
  EXPECT_GT(regained, 0);
}

}  // namespace
}  // namespace cartwheel::sim
