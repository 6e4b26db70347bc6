#include "base/memory_budgets.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace cartwheel {
namespace {

constexpr uint64_t kBudgetMiB = 1 << 20;

// What a node holds if all parts use up their budgets at once.
uint64_t SumOfBudgets(const MemoryBudgets& budgets, bool in_memory) {
  const uint64_t passing = budgets.Clients() + budgets.Lua();
  if (in_memory) return budgets.Process() + passing;
  return budgets.Caches() + budgets.Indexes() + budgets.CompiledScripts() + budgets.Tracking() +
         4 * budgets.Libraries() + budgets.Aggregations() + passing;
}

TEST(MemoryBudgetsTest, AllBudgetsFitIntoTheContainerWhateverMaxMemorySays) {
  for (uint64_t limit = 128 * kBudgetMiB; limit < (kBudgetMiB << 20); limit += limit / 2) {
    for (const uint64_t maxmemory : {uint64_t{0}, limit / 10, limit / 2, limit, 3 * limit}) {
      for (const bool in_memory : {false, true}) {
        const MemoryBudgets budgets(in_memory, maxmemory, limit);
        EXPECT_LE(SumOfBudgets(budgets, in_memory), limit) << maxmemory << " " << in_memory;
        EXPECT_GT(budgets.Indexes(), 0);
        EXPECT_GT(in_memory ? budgets.Process() : budgets.Caches(), 0);
        EXPECT_LE(2 * budgets.Write(), budgets.Clients()) << maxmemory << " " << in_memory;
      }
    }
  }
}

TEST(MemoryBudgetsTest, AMaxMemoryThatFitsCountsInFull) {
  constexpr uint64_t kLimit = 1024 * kBudgetMiB;
  EXPECT_EQ(MemoryBudgets(true, kLimit / 4 * 3, kLimit).Process(), kLimit / 4 * 3);
  EXPECT_EQ(MemoryBudgets(false, kLimit / 4, kLimit).Caches(), kLimit / 4);
  EXPECT_EQ(MemoryBudgets(false, kLimit / 2, kLimit).Indexes(), kLimit / 4);
}

TEST(MemoryBudgetsTest, WithoutAnyLimitTheDataHasNoBound) {
  for (const bool in_memory : {false, true}) {
    const MemoryBudgets budgets(in_memory, 0, 0);
    EXPECT_EQ(budgets.Process() + budgets.Caches() + budgets.Indexes() + budgets.Clients(), 0);
    EXPECT_EQ(budgets.Write(), UINT64_MAX);
  }
}

}  // namespace
}  // namespace cartwheel
