// Tests that a cache keeps values. The seeds check only that it shows no wrong ones.
#include <gtest/gtest.h>

#include "base/random.h"
#include "cluster/messages/messages.h"
#include "cluster/replica/floors.h"
#include "cluster/replica/key_notes.h"
#include "tests/simulation/cache/small_cache.h"

namespace cartwheel::sim {
namespace {

TEST(CacheRing, AReadBringsAnEvictedKeyBackAndRepairDoesNot) {
  SmallCache cache;
  cache.Set(0, "k", "v");
  cache.world.Evict(cache.home, cache.place);
  cache.Run(20'000);
  EXPECT_FALSE(cache.Holds(cache.home));
  EXPECT_EQ(cache.Get(cache.home, "k"), "v");
  EXPECT_TRUE(cache.Holds(cache.home));
}

TEST(CacheRing, AHomeGoesOnWithTheHashThatAnotherReplicaHolds) {
  SmallCache cache;
  cache.Do({"hset", "k", "a", "1"});
  cache.Run(3000);
  cache.world.Evict(cache.home, cache.place);
  cache.Do({"hset", "k", "b", "2"});
  EXPECT_EQ(cache.Do({"hlen", "k"}), "2");
  EXPECT_TRUE(cache.Holds(cache.second));
}

TEST(CacheRing, ADeltaForAnEvictedHashIsNotStored) {
  SmallCache cache;
  cache.Do({"hset", "k", "a", "1"});
  cache.world.Evict(cache.second, cache.place);
  EXPECT_EQ(cache.Do({"hset", "k", "b", "2"}), "1");
  EXPECT_FALSE(cache.Holds(cache.second));
}

TEST(CacheRing, ABusyCounterAndABusyHashOutlastARestartOfTheirHome) {
  for (const bool is_hash : {false, true}) {
    SmallCache cache;
    for (int count = 1; count < 50; ++count) {
      ASSERT_EQ(is_hash ? cache.Do({"hincrby", "k", "f", "1"}) : cache.Do({"incr", "k"}),
                std::to_string(count));
      if (count == 5) cache.Restart(cache.home);
      cache.Run(100);
    }
  }
}

// Returns counters in the slot of "k". Each two of them share a cell.
std::vector<Key> CountersInPairs(const SmallCache& cache, size_t count) {
  std::vector<Key> counters;
  std::map<uint32_t, Key> singles;
  for (int number = 0; counters.size() < count; ++number) {
    const Key key{0, "{k}" + std::to_string(number)};
    const uint32_t cell = Floors::CellOf(cache.world.node(0).keys().Place(key));
    const auto [single, is_new] = singles.try_emplace(cell, key);
    if (!is_new) counters.insert(counters.end(), {key, singles.extract(single).mapped()});
  }
  return counters;
}

TEST(CacheRing, BusyCountersOutlastPausesOfEachNode) {
  SmallCache cache;
  const std::vector<Key> counters = CountersInPairs(cache, 16);
  for (const Key& counter : counters) cache.DoAt(0, counter, {"incrby", counter.bytes, "1000000"});
  Random random(1);
  for (int turn = 0; turn < 2400; ++turn) {
    if (turn % 400 == 0) cache.Pause(turn / 400 % 3, 600);
    const Key& counter = counters[random.Next() % counters.size()];
    cache.Begin(turn % 3, {0, MakeProgram(counter, {"incr", counter.bytes})});
    cache.Run(6);
  }
  for (const Key& counter : counters) EXPECT_EQ(cache.Get(0, counter.bytes).size(), 7U);
}

// The second replica is off duty after its start, and gets the key with the next write.
TEST(CacheRing, AFallbackGoesOnCountingWhileNoReplicaMayBeTheHome) {
  SmallCache cache;
  const auto count = [&] { return cache.DoAt(cache.third, cache.key, {"incr", "k"}); };
  ASSERT_EQ(count(), "1");
  cache.Restart(cache.second);
  cache.Run(300);
  ASSERT_EQ(count(), "2");
  cache.world.End(cache.home);
  cache.Run(100);
  for (int sum = 3; sum < 30; ++sum) ASSERT_EQ(count(), std::to_string(sum));
  const Answer read = cache.Ask(cache.second, {0, ReadOperation{cache.key}});
  EXPECT_LE(std::get<ReadAnswer>(read.result).object.context.size(), 3U);
}

TEST(CacheRing, RepairBringsBackAKeyThatMustStay) {
  SmallCache cache(Evicts::kExpiring);
  cache.Set(0, "k", "v");
  cache.Restart(cache.home);
  cache.Run(5000);
  EXPECT_TRUE(cache.Holds(cache.home));
  EXPECT_FALSE(cache.world.MayHaveLost(cache.home));
}

// The home overwrites or deletes "k" while the second replica is away, and then evicts that.
void ReplaceAndEvict(SmallCache* cache, bool deletes, size_t other_writes) {
  cache->Set(0, "k", "old");
  cache->Set(0, "{k}stays", "v");
  cache->CutOff(cache->second, true);
  if (deletes) {
    cache->Ask(cache->home, {0, DeleteOperation{cache->key}});
  } else {
    ASSERT_TRUE(cache->Set(cache->home, "k", "new", 1'000'000));
  }
  cache->world.Evict(cache->home, cache->place);
  for (size_t write = 0; write < other_writes; ++write) {
    cache->Begin(cache->home, {0, DeleteOperation{{0, "{k}" + std::to_string(write)}}});
    if (write % 100 == 0) cache->Run(5);
  }
  cache->Run(1000);
  cache->CutOff(cache->second, false);
  cache->Run(20'000);
}

TEST(CacheRing, AValueWithoutExpiryStaysGoneWhenItsSuccessorIsEvicted) {
  for (const bool deletes : {false, true}) {
    SmallCache cache(Evicts::kExpiring);
    ReplaceAndEvict(&cache, deletes, 0);
    EXPECT_FALSE(cache.Holds(cache.home));
    EXPECT_FALSE(cache.Holds(cache.second));
    EXPECT_EQ(cache.Get(cache.second, "{k}stays"), "v");
  }
}

TEST(CacheRing, AReplicaWhoseKeyNotesWereGivenUpEmptiesItselfAndIsRepaired) {
  SmallCache cache(Evicts::kExpiring);
  ReplaceAndEvict(&cache, false, KeyNotes::kMost + 100);
  EXPECT_FALSE(cache.Holds(cache.second));
  cache.world.Crash(cache.home, Loss::kAll);
  EXPECT_EQ(cache.Get(cache.second, "{k}stays"), "v");
}

TEST(CacheRing, AReplicaThatIsCutOffShowsNoValueThatAFallbackHasReplaced) {
  SmallCache cache;
  cache.Set(0, "k", "old");
  cache.CutOff(cache.second, true);
  ASSERT_TRUE(cache.Set(cache.home, "k", "new"));
  EXPECT_EQ(cache.Get(cache.second, "k"), "");
}

TEST(CacheRing, WritesWaitOnlyOnceForAReplicaThatIsDead) {
  SmallCache cache;
  cache.world.Crash(cache.second, Loss::kAll);
  ASSERT_TRUE(cache.Set(cache.home, "k", "first"));
  cache.Run(500);
  for (int write = 0; write < 100; ++write) {
    const int64_t began_us = cache.world.now_us();
    ASSERT_TRUE(cache.Set(cache.home, "k", "next"));
    EXPECT_LT(cache.world.now_us() - began_us, 20'000);
    cache.Run(17);
  }
}

TEST(CacheRing, WritesBehindOneCutLinkAreQuickAndLeaveNoOldValue) {
  SmallCache cache;
  cache.CutLink(cache.home, cache.second, true);
  cache.Run(6000);
  for (int write = 0; write < 60; ++write) {
    const std::string value = std::to_string(write);
    const int64_t began_us = cache.world.now_us();
    ASSERT_TRUE(cache.Set(write % 3, "k", value));
    EXPECT_LT(cache.world.now_us() - began_us, 100'000) << write;
    for (int node = 0; node < 3; ++node) {
      const std::string shown = cache.Get(node, "k");
      EXPECT_TRUE(shown.empty() || shown == value) << shown << " after " << value;
    }
    cache.Run(17);
  }
}

TEST(CacheRing, WritesDoNotWaitForTheLeasesOfAReplicaThatHasStopped) {
  SmallCache cache;
  cache.world.End(cache.second);
  for (int write = 0; write < 100; ++write) {
    const int64_t began_us = cache.world.now_us();
    ASSERT_TRUE(cache.Set(cache.home, "k", "next"));
    EXPECT_LT(cache.world.now_us() - began_us, 50'000);
    cache.Run(7);
  }
  EXPECT_FALSE(cache.world.IsUp(cache.second));
}

TEST(CacheRing, ARingOfTheLevelBeforeNeitherRelaysNorReturnsLeases) {
  WorldOptions options = SmallCache::Recipe();
  options.release.highest_level = kOldestLevel;
  SmallCache cache(options);
  cache.world.set_on_frame([](const Delivery&, std::span<const std::string_view> fields) {
    if (MissesRequest request;
        FrameType(fields) == MissesRequest::kType && Decode(fields, &request)) {
      EXPECT_FALSE(request.wants_relay || request.wants_request || request.returns_leases);
    }
    if (MissesResponse response;
        FrameType(fields) == MissesResponse::kType && Decode(fields, &response)) {
      EXPECT_FALSE(response.is_relay);
    }
  });
  cache.CutLink(cache.home, cache.second, true);
  cache.Run(6000);
  for (int node = 0; node < 3; ++node) EXPECT_TRUE(cache.Set(node, "k", "v"));
  cache.world.End(cache.second);
  cache.Run(3000);
}

TEST(CacheRing, RepairBringsANewerVersionWhenTheNoteIsLost) {
  SmallCache cache;
  const int fallback = 3 - cache.home - cache.second;
  cache.Set(0, "k", "old");
  cache.world.network().Swallow(fallback, cache.second, true);
  cache.Begin(fallback, {0, PutOperation{cache.key, std::nullopt, Kind::kValue, "new"}});
  cache.Run(100);
  cache.world.Crash(fallback, Loss::kAll);
  cache.Run(10'000);
  EXPECT_TRUE(cache.world.engine(cache.second).Written(cache.place).ends_with("new"));
}

}  // namespace
}  // namespace cartwheel::sim
