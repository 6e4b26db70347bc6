#include "storage/collection/sliced_merge.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "storage/collection/merge.h"
#include "tests/unit/storage/collection/scores.h"
#include "tests/unit/storage/collection/sent.h"

namespace cartwheel {
namespace {

constexpr uint64_t kMergeSliceWork = 20'000;

struct MergeCost {
  bool is_finished = false;
  int passes = 0;
  uint64_t all = 0;
  uint64_t longest_step = 0;
};

// Calls `meanwhile` after each slice. Checks the result against a merge in one step.
MergeCost MergeInSlices(
    Object* mine, const Object& theirs, const std::function<void()>& meanwhile = [] {}) {
  SlicedMerge merge(theirs, {.slice_work = kMergeSliceWork});
  MergeCost cost;
  const auto end_step = [&] {
    cost.longest_step = std::max(cost.longest_step, merge.spent() - cost.all);
    cost.all = merge.spent();
  };
  for (bool is_ready = false; !is_ready; meanwhile()) {
    is_ready = merge.Work([mine] { return *mine; });
    end_step();
  }
  Object expected = Sent(*mine);
  MergeInto(&expected, Sent(theirs));
  cost.is_finished = merge.Finish(mine);
  cost.passes = merge.passes();
  end_step();
  if (!cost.is_finished) MergeInto(mine, theirs);
  EXPECT_EQ(Sent(*mine), expected);
  EXPECT_EQ(SeenIn(*mine), SeenIn(expected));
  EXPECT_EQ(VersionHash({}, *mine), VersionHash({}, expected));
  return cost;
}

Object DeleteScores(uint64_t writer, Object* object) {
  const Actor actor{writer, 1};
  Events events{.next = {actor, object->context.HighestCounter(actor) + 1},
                .time = object->LatestTime() + 1};
  DeleteAll(0, object, &events);
  return std::move(events.delta);
}

// Both sides have changed a common set. They share its other blocks, as they do after a pull.
struct SplitScores {
  static constexpr uint64_t kNames = 1'000'000;
  SplitScores(int members, int changes) {
    ChangeScores(1, members, kNames, &random, &mine);
    theirs = mine;
    ChangeScores(1, changes, kNames, &random, &mine);
    ChangeScores(2, changes, kNames, &random, &theirs);
  }
  Random random{7};
  Object mine;
  Object theirs;
};

// The deltas of three writers come late and in any order, also between the slices.
TEST(SlicedMerge, GivesWhatOneStepGivesWhateverArrivesMeanwhile) {
  int overtaken = 0;
  for (uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    Random random(seed);
    std::vector<Object> copies(3);
    std::vector<Object> deltas;
    const auto write = [&](size_t at) {
      deltas.push_back(random.Chance(1, 60) ? DeleteScores(at + 1, &copies[at])
                                            : ChangeScores(at + 1, 5, 80, &random, &copies[at]));
      if (copies[at].elements) copies[at].elements->Reshape(kTinyBlocks);
    };
    const auto receive = [&](size_t at) {
      MergeInto(&copies[at], Sent(deltas[random.Below(deltas.size())]));
    };
    for (size_t round = 0; round < 4; ++round) {
      for (size_t i = 0; i < 30; ++i) i < 3 || random.Chance(2, 3) ? write(i % 3) : receive(i % 3);
      const size_t at = round % 3;
      const MergeCost cost = MergeInSlices(&copies[at], copies[(at + 1) % 3],
                                           [&] { random.Chance(1, 4) ? write(at) : receive(at); });
      overtaken += cost.is_finished && cost.passes > 2 ? 1 : 0;
    }
  }
  EXPECT_GT(overtaken, 50);
}

TEST(SlicedMerge, AMemberThatComesAndGoesBetweenTwoSlicesStaysAway) {
  SplitScores split(100, 1);
  Object later = split.theirs;
  Events events{.next = {{2, 1}, 2}, .time = later.LatestTime() + 1};
  Collection(ElementKind::kSortedSet, {}, &later, &events).PutScore("brief", 1);
  Object offered = later;
  ChangeScores(3, 1, SplitScores::kNames, &split.random, &offered);
  ASSERT_TRUE(Collection(ElementKind::kSortedSet, {}, &later, &events).Remove("brief"));
  EXPECT_TRUE(
      MergeInSlices(&split.mine, offered, [&] { MergeInto(&split.mine, later); }).is_finished);
  EXPECT_FALSE(Collection(ElementKind::kSortedSet, {}, &split.mine).Has("brief"));
}

TEST(SlicedMerge, CostsWhatDiffersAtAnySize) {
  SplitScores small(2000, 3);
  SplitScores large(20'000, 3);
  const MergeCost cost = MergeInSlices(&large.mine, large.theirs);
  EXPECT_TRUE(cost.is_finished);
  EXPECT_LT(cost.all, 2 * MergeInSlices(&small.mine, small.theirs).all);
}

TEST(SlicedMerge, ALargeDifferenceTakesShortStepsWhileWritesGoOn) {
  SplitScores split(2000, 2000);
  const MergeCost cost = MergeInSlices(&split.mine, split.theirs, [&] {
    ChangeScores(1, 1, SplitScores::kNames, &split.random, &split.mine);
  });
  EXPECT_TRUE(cost.is_finished);
  EXPECT_GT(cost.all, 400 * kMergeSliceWork);
  EXPECT_LT(cost.longest_step, 8 * kMergeSliceWork);
}

TEST(SlicedMerge, ADeletionWritesOnlyTheSurvivors) {
  SplitScores split(4000, 5);
  const Object deletion = DeleteScores(2, &split.theirs);
  EXPECT_TRUE(SlicedMerge::ReachesFar(split.mine, deletion));
  for (auto [mine, theirs] : {std::pair(split.mine, deletion), std::pair(deletion, split.mine)}) {
    const MergeCost cost = MergeInSlices(&mine, theirs);
    EXPECT_TRUE(cost.is_finished);
    EXPECT_EQ(mine.elements->size(), 5U);
    EXPECT_LT(cost.all, 4000 * kWriteElementWork / 2);
    EXPECT_LT(cost.longest_step, 2 * kMergeSliceWork);
  }
}

TEST(SlicedMerge, NeitherOldNewsNorAUsualDeltaNeedsIt) {
  SplitScores split(100, 5);
  const Object old = split.mine;
  const Object delta = ChangeScores(2, 5, SplitScores::kNames, &split.random, &split.theirs);
  EXPECT_FALSE(SlicedMerge::ReachesFar(split.mine, delta));
  MergeInto(&split.mine, split.theirs);
  EXPECT_FALSE(SlicedMerge::Applies(split.mine, old));
}

TEST(SlicedMerge, GivesUpIfTheCopyIsLostMeanwhile) {
  SplitScores split(100, 100);
  Object fresh;
  ChangeScores(3, 1, SplitScores::kNames, &split.random, &fresh);
  EXPECT_FALSE(MergeInSlices(&split.mine, split.theirs, [&] { split.mine = fresh; }).is_finished);
}

}  // namespace
}  // namespace cartwheel
