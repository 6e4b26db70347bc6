#include "server/counters/recent_keyspace.h"

#include <gtest/gtest.h>

namespace cartwheel {
namespace {

// Returns how many of the INFOs have counted.
int CountsAmong(int infos, int64_t apart_us, int64_t* now_us, RecentKeyspace* recent) {
  int counts = 0;
  for (int i = 0; i < infos; ++i, *now_us += apart_us) {
    if (recent->TryRepeat(*now_us) != nullptr) continue;
    recent->Keep("db0:keys=1", *now_us);
    ++counts;
  }
  return counts;
}

TEST(RecentKeyspace, ABurstAndASteadyMonitorGetExactCounts) {
  RecentKeyspace recent;
  int64_t now_us = 1'000'000;
  EXPECT_EQ(CountsAmong(RecentKeyspace::kBurst, 0, &now_us, &recent), RecentKeyspace::kBurst);
  now_us += RecentKeyspace::kKeptUs;
  EXPECT_EQ(CountsAmong(1000, RecentKeyspace::kKeptUs, &now_us, &recent), 1000);
}

TEST(RecentKeyspace, AFloodCountsSeldomAndSeesNothingOld) {
  RecentKeyspace recent;
  int64_t now_us = 1'000'000;
  CountsAmong(1000, 100, &now_us, &recent);
  const int counts = CountsAmong(10'000, 100, &now_us, &recent);  // one second
  EXPECT_GE(counts, 20);
  EXPECT_LE(counts, 41);
  recent.Keep("db0:keys=2", now_us);
  while (recent.TryRepeat(now_us) == nullptr) continue;
  EXPECT_EQ(*recent.TryRepeat(now_us), "db0:keys=2");
  EXPECT_EQ(recent.TryRepeat(now_us + RecentKeyspace::kKeptUs), nullptr);
}

}  // namespace
}  // namespace cartwheel
