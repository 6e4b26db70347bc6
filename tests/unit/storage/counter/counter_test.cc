#include "storage/counter/counter.h"

#include <gtest/gtest.h>

#include <vector>

namespace cartwheel {
namespace {

constexpr Actor kA{1, 5};
constexpr Actor kB{2, 5};

TEST(Counter, AnActorAddsUpItsIncrsInOnePart) {
  Counter counter{.base = 9};
  counter.Add({kA, 3}, AmountOf(1));
  counter.Add({kB, 8}, AmountOf(10));
  counter.Add({kA, 4}, AmountOf(2));
  EXPECT_EQ(counter.parts, (CounterParts{{{kA, 3}, 4, AmountOf(3)}, {{kB, 8}, 8, AmountOf(10)}}));
}

TEST(Counter, APartThatIsFullGetsASuccessor) {
  Counter counter;
  counter.Add({kA, 1}, kMostAmount);
  counter.Add({kA, 2}, AmountOf(1));
  counter.Add({kA, 3}, AmountOf(1));
  ASSERT_EQ(counter.parts.size(), 2u);
  EXPECT_EQ(counter.parts[1], (CounterPart{{kA, 2}, 3, AmountOf(2)}));
}

TEST(Counter, OfTwoStatesOfAPartTheLaterCounts) {
  Counter mine;
  mine.Add({kA, 1}, AmountOf(1));
  Counter theirs = mine;
  mine.Add({kA, 2}, AmountOf(1));
  theirs.Add({kB, 1}, AmountOf(5));
  Counter both = mine;
  both.Join(theirs.parts);
  EXPECT_EQ(both.parts, (CounterParts{{{kA, 1}, 2, AmountOf(2)}, {{kB, 1}, 1, AmountOf(5)}}));
  theirs.Join(mine.parts);
  EXPECT_EQ(theirs, both);
}

// One replica has not heard that the parts were added up, and its node counts on in one of them.
TEST(Counter, PartsThatWereAddedUpGiveWayToTheOldOnes) {
  Counter old;
  old.Add({kA, 1}, AmountOf(10));
  old.Add({kB, 1}, AmountOf(5));
  Counter added_up = old;
  added_up.AddUp();
  ASSERT_EQ(added_up.parts.size(), 1u);
  EXPECT_EQ(Counted(0, {}, added_up.parts), AmountOf(15));

  old.Add({kA, 2}, AmountOf(1));
  added_up.Add({{kA.node, 6}, 1}, AmountOf(100));
  Counter both = old;
  both.Join(added_up.parts);
  EXPECT_EQ(Counted(0, {}, both.parts), AmountOf(116));
  added_up.Join(old.parts);
  EXPECT_EQ(added_up, both);
}

TEST(Counter, NobodyCountsOnInPartsThatWereAddedUp) {
  Counter counter;
  counter.Add({kA, 1}, AmountOf(1));
  counter.Add({kB, 1}, AmountOf(1));
  counter.AddUp();
  for (const Actor& actor : {kA, kB}) counter.Add({actor, 2}, AmountOf(1));
  EXPECT_EQ(counter.parts.size(), 3u);
}

TEST(Counter, PartsAreNotAddedUpPastTheirRange) {
  Counter counter;
  counter.Add({kA, 1}, kMostAmount);
  counter.Add({kB, 1}, AmountOf(1));
  const Counter before = counter;
  counter.AddUp();
  EXPECT_EQ(counter, before);
}

}  // namespace
}  // namespace cartwheel
