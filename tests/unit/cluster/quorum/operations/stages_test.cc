#include "cluster/quorum/operations/stages.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

namespace cartwheel {
namespace {

// The stages to which one or more legal changes lead, without passing through kFree.
template <typename S>
std::set<S> StagesAfter(const StageChanges<S>& changes, S first, S last_of_all) {
  std::set<S> found;
  for (std::vector<S> open = {first}; !open.empty();) {
    const S from = open.back();
    open.pop_back();
    for (int number = 0; number <= static_cast<int>(last_of_all); ++number) {
      const auto to = static_cast<S>(number);
      if (changes.Allows(from, to) && found.insert(to).second && to != S::kFree) open.push_back(to);
    }
  }
  return found;
}

std::set<Stage> StagesAfter(OperationType type, Stage first) {
  return StagesAfter(kOperationChanges[static_cast<size_t>(type)], first, Stage::kAnswering);
}

TEST(Stages, EachTypeOfOperationReachesOnlyItsOwnStages) {
  using enum Stage;
  EXPECT_EQ(StagesAfter(OperationType::kRead, kFree),
            (std::set{kFree, kReading, kWritingBack, kWarming}));
  EXPECT_EQ(StagesAfter(OperationType::kPut, kFree),
            (std::set{kFree, kMinting, kWarming, kSliced, kStoring}));
  EXPECT_EQ(StagesAfter(OperationType::kDelete, kFree),
            (std::set{kFree, kReading, kWarming, kMinting, kSliced, kStoring}));
  EXPECT_EQ(StagesAfter(OperationType::kRound, kFree),
            (std::set{kFree, kCollecting, kFetching, kReading, kWarming, kSliced, kVoting, kPaused,
                      kStoring, kAnswering}));
}

TEST(Stages, TheFinalDeadlineCanEndEveryStage) {
  using enum OperationType;
  for (const OperationType type : {kRead, kPut, kDelete, kRound}) {
    for (const Stage stage : StagesAfter(type, Stage::kFree)) {
      EXPECT_TRUE(stage == Stage::kFree || MayChange(type, stage, Stage::kFree));
    }
  }
  const auto stages = StagesAfter(kProgramChanges, ProgramStage::kFree, ProgramStage::kHere);
  EXPECT_EQ(stages.size(), 6U);
  for (const ProgramStage stage : stages) {
    EXPECT_EQ(MayChange(stage, ProgramStage::kFree), stage != ProgramStage::kFree);
  }
}

TEST(Stages, OnlyAPutMayWriteASecondVersion) {
  using enum OperationType;
  EXPECT_TRUE(MayChange(kPut, Stage::kStoring, Stage::kMinting));
  for (const OperationType type : {kDelete, kRound}) {
    EXPECT_EQ(StagesAfter(type, Stage::kStoring), std::set{Stage::kFree});
  }
  EXPECT_EQ(StagesAfter(kRound, Stage::kAnswering), std::set{Stage::kFree});
}

TEST(Stages, ARoundConfirmsItsKeysAfterAWaitForTheDiskOrForSlices) {
  using enum Stage;
  for (const Stage stage : {kCollecting, kFetching, kSliced}) {
    EXPECT_TRUE(MayChange(OperationType::kRound, stage, kReading));
    EXPECT_FALSE(MayChange(OperationType::kRound, stage, kStoring));
    EXPECT_FALSE(MayChange(OperationType::kRound, stage, kAnswering));
  }
}

TEST(Stages, AProgramIsParkedBeforeItGoesToAnotherHome) {
  using enum ProgramStage;
  for (const ProgramStage stage : {kSent, kHere}) {
    EXPECT_FALSE(MayChange(stage, kSent));
    EXPECT_FALSE(MayChange(stage, kHere));
    EXPECT_TRUE(MayChange(stage, kParked));
    EXPECT_TRUE(MayChange(kParked, stage));
  }
  EXPECT_FALSE(MayChange(kHeld, kParked));  // a peer's program has no lane
}

}  // namespace
}  // namespace cartwheel
