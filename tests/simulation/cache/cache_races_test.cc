// Tests that a program in a cache undoes no write that it has raced.
#include <gtest/gtest.h>

#include "tests/simulation/cache/small_cache.h"

namespace cartwheel::sim {
namespace {

using CacheWords = std::vector<std::string_view>;

struct RacingProgram {
  CacheWords first;  // writes the old value
  CacheWords racer;
  CacheWords read;  // shows "777" if anything of the old value is left
};

const RacingProgram kRacingPrograms[] = {
    {{"append", "k", "777"}, {"expire", "k", "3600"}, {"getrange", "k", "0", "2"}},
    {{"append", "k", "777"}, {"append", "k", "more"}, {"getrange", "k", "0", "2"}},
    {{"incrby", "k", "7770"}, {"incr", "k"}, {"getrange", "k", "0", "2"}},
    {{"hset", "k", "a", "777"}, {"hset", "k", "b", "1"}, {"hget", "k", "a"}},
    {{"hset", "k", "a", "777"}, {"expire", "k", "3600"}, {"hget", "k", "a"}},
};

struct CacheRace {
  bool has_three_copies = false;
  bool deletes = false;
  bool evicts = false;  // the other nodes evict the write before the home goes on
  int64_t pause_ms = 150;
};

void PlayRace(const CacheRace& race, const RacingProgram& program) {
  SCOPED_TRACE(testing::Message() << program.first[0] << ", " << program.racer[0]
                                  << ", three copies " << race.has_three_copies << ", deletes "
                                  << race.deletes << ", evicts " << race.evicts << ", pause "
                                  << race.pause_ms);
  WorldOptions options = SmallCache::Recipe();
  if (race.has_three_copies) options.settings = {};
  SmallCache cache(options);
  cache.Do(program.first);
  cache.Run(100);
  // With R = 2, the home's question leaves before the pause.
  if (race.has_three_copies) cache.Begin(cache.home, {0, MakeProgram(cache.key, program.racer)});
  cache.Pause(cache.home, race.pause_ms);
  if (!race.has_three_copies) cache.Begin(cache.home, {0, MakeProgram(cache.key, program.racer)});
  cache.Run(5);
  const uint64_t write =
      race.deletes ? cache.Begin(cache.second, {0, DeleteOperation{cache.key}})
                   : cache.Begin(cache.second,
                                 {0, PutOperation{cache.key, std::nullopt, Kind::kValue, "new"}});
  cache.Run(race.pause_ms - 10);
  for (const int node : {cache.second, cache.third}) {
    if (race.evicts && cache.Holds(node)) cache.world.Evict(node, cache.place);
  }
  for (int waited_ms = 0; !cache.Take().contains(write); ++waited_ms) {
    ASSERT_LT(waited_ms, 3000);
    cache.Run(1);
  }
  for (int round = 0; round < 2; ++round) {
    for (const int node : {cache.second, cache.third, cache.home}) {
      EXPECT_FALSE(cache.Get(node, "k").starts_with("777"));
    }
    EXPECT_NE(cache.Do(program.read), "777");
    cache.Run(5000);
  }
}

TEST(CacheRaces, AProgramUndoesNoWriteThatItsPausedHomeHasMissed) {
  for (const RacingProgram& program : kRacingPrograms) {
    for (int bits = 0; bits < 16; ++bits) {
      PlayRace({.has_three_copies = (bits & 1) != 0,
                .deletes = (bits & 2) != 0,
                .evicts = (bits & 4) != 0,
                .pause_ms = (bits & 8) != 0 ? 650 : 150},
               program);
    }
  }
}

TEST(CacheRaces, AProgramUndoesNoWriteOfWhichItsHomeGetsOnlyANote) {
  for (const RacingProgram& program : kRacingPrograms) {
    SmallCache cache;
    cache.Do(program.first);
    cache.CutLink(cache.home, cache.second, true);
    cache.Run(5000);
    cache.DoAt(cache.home, cache.key, program.first);
    cache.Run(1000);
    const uint64_t write = cache.Begin(cache.second, {0, DeleteOperation{cache.key}});
    for (int waited_ms = 0; !cache.Take().contains(write); ++waited_ms) {
      ASSERT_LT(waited_ms, 3000);
      if (waited_ms == 2) cache.Begin(cache.home, {0, MakeProgram(cache.key, program.racer)});
      cache.Run(1);
    }
    EXPECT_NE(cache.DoAt(cache.home, cache.key, program.read), "777") << program.racer[0];
  }
}

TEST(CacheRaces, OfTwoPlainWritesTheLaterOneStays) {
  SmallCache cache;
  cache.Set(0, "k", "old");
  cache.Pause(cache.home, 150);
  cache.Begin(cache.home, {0, PutOperation{cache.key, std::nullopt, Kind::kValue, "later"}});
  ASSERT_TRUE(cache.Set(cache.second, "k", "earlier"));
  cache.Run(100);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(cache.Get(node, "k"), "later");
}

TEST(CacheRaces, AKeyThatBeginsAnewAfterAnEvictedDeletionReachesAllReplicas) {
  for (const RacingProgram& program : kRacingPrograms) {
    SmallCache cache;
    cache.Do(program.first);
    cache.Ask(cache.home, {0, DeleteOperation{cache.key}});
    for (const int node : {cache.home, cache.second}) cache.world.Evict(node, cache.place);
    cache.Do(program.first);
    cache.Do(program.racer);
    EXPECT_TRUE(cache.Holds(cache.second)) << program.first[0];
    EXPECT_EQ(cache.Do(program.read), "777");
  }
}

}  // namespace
}  // namespace cartwheel::sim
