#include "server/execution/sync_tally.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "commands/programs.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

// A ring of five with N = 3. The connection's node is the first replica of the key "k".
class SyncTallyTest : public testing::Test {
 protected:
  // For each node in the order of the preference list: how many writes it has, or kSilent.
  using Held = std::vector<int>;
  static constexpr int kSilent = -1;

  void Write(const std::vector<std::string_view>& words, uint8_t w = 2) {
    writes_.Note(state_.settings.keys, *FindProgram(words[0]), 0, words, w);
  }
  SyncTally Tally(const SyncedCopies& wanted = {1, 2}) const {
    return {writes_, state_.settings.keys, ring_.PreferenceList(slot_)[0], true, wanted};
  }
  SyncedCopies Report(SyncTally* tally, const Held& held) const {
    const SyncOperation question = tally->Question(state_, ring_);
    std::vector<SyncReport> reports;
    for (size_t place = 0; place < held.size(); ++place) {
      const NodeId node = ring_.PreferenceList(slot_)[place];
      if (held[place] == kSilent || !Contains(question.nodes, node)) continue;
      const auto count = static_cast<uint64_t>(held[place]);
      CausalContext context;
      if (count > 0) context.AddRun({{1, 1}, 1, count});
      reports.push_back({node, true, std::vector(question.keys.size(), context),
                         std::vector(question.slots.size(), count)});
    }
    tally->Add(state_, ring_, reports);
    return tally->Count(ring_);
  }
  SyncedCopies Count(const Held& held) const {
    SyncTally tally = Tally();
    return Report(&tally, held);
  }

  const ClusterState state_ = RingOf(5);
  const Ring ring_{state_};
  const uint16_t slot_ = state_.settings.keys.SlotOf(0, "k");
  UnsyncedWrites writes_;
};

TEST_F(SyncTallyTest, AReplicaCountsIfItCoversWhatAllOthersHave) {
  Write({"set", "k", "v"});
  EXPECT_EQ(Count({2, 2, 2}), (SyncedCopies{1, 2}));
  EXPECT_EQ(Count({2, 2, 1}), (SyncedCopies{1, 1}));
  EXPECT_EQ(Count({1, 2, 2}), (SyncedCopies{0, 2}));
  EXPECT_EQ(Count({2, 1, kSilent}), (SyncedCopies{1, 0}));
}

TEST_F(SyncTallyTest, NothingCountsIfOnlySilentNodesMayHaveTheWrite) {
  Write({"set", "k", "v"});
  EXPECT_EQ(Count({2, kSilent, kSilent}), SyncedCopies());
  Write({"set", "k", "v"}, 1);
  EXPECT_EQ(Count({2, 2, kSilent}), SyncedCopies());
}

TEST_F(SyncTallyTest, LaterWritesOfOthersDoNotMoveTheGoal) {
  Write({"incr", "k"});
  SyncTally tally = Tally();
  EXPECT_EQ(Report(&tally, {5, 4, 3}), (SyncedCopies{1, 0}));
  EXPECT_EQ(Report(&tally, {9, 8, 7}), (SyncedCopies{1, 2}));
}

TEST_F(SyncTallyTest, ATombstoneThatAllHaveDroppedEndsTheWait) {
  Write({"del", "k"});
  SyncTally tally = Tally();
  EXPECT_EQ(Report(&tally, {0, 0, 5}), (SyncedCopies{0, 1}));
  EXPECT_EQ(Report(&tally, {0, 0, 0}), (SyncedCopies{1, 2}));
}

TEST_F(SyncTallyTest, AfterASloppyWriteTheReplicasMustCoverTheHints) {
  Write({"set", "k", "v"});
  writes_.NoteSloppy();
  EXPECT_EQ(Count({1, 1, kSilent, 2, 0}), SyncedCopies());
  EXPECT_EQ(Count({2, 2, kSilent, 2, 0}), (SyncedCopies{1, 1}));
  EXPECT_EQ(Count({2, 2, kSilent, kSilent, 0}), SyncedCopies());
}

TEST_F(SyncTallyTest, AScriptsSlotCountsByEqualSumsOrElseByW) {
  Write({"eval", "text", "1", "k"});
  EXPECT_EQ(Count({2, 2, 2}), (SyncedCopies{1, 2}));
  EXPECT_EQ(Count({2, 2, kSilent}), (SyncedCopies{1, 1}));
  EXPECT_EQ(Count({1, 2, 3}), (SyncedCopies{1, 1}));
  EXPECT_EQ(Count({1, 2, kSilent}), (SyncedCopies{1, 0}));
  EXPECT_EQ(Count({1, kSilent, kSilent}), SyncedCopies());
  writes_.NoteSloppy();
  EXPECT_EQ(Count({2, 2, kSilent, 1, 0}), (SyncedCopies{1, 0}));
}

TEST_F(SyncTallyTest, ForWaitAHintStandsInForOneSilentNode) {
  Write({"eval", "text", "1", "k"});
  writes_.NoteSloppy();
  SyncTally tally = Tally();
  tally.CountHints();
  EXPECT_EQ(Report(&tally, {2, kSilent, kSilent, 1, 0}), (SyncedCopies{1, 0}));
  EXPECT_EQ(Report(&tally, {2, 2, kSilent, 1, 1}), (SyncedCopies{1, 1}));
}

TEST_F(SyncTallyTest, AnEarlierProofHoldsUntilASlotIsWrittenAgain) {
  Write({"set", "k", "v"});
  writes_.NoteSynced(state_.settings.keys, 2);
  EXPECT_TRUE(Tally({1, 1}).Question(state_, ring_).slots.empty());
  EXPECT_EQ(Count({1, 2, kSilent}), (SyncedCopies{1, 1}));
  EXPECT_EQ(Count({2, 2, 2}), (SyncedCopies{1, 2}));
  Write({"eval", "text", "1", "k"});
  EXPECT_EQ(Count({1, 2, kSilent}), (SyncedCopies{1, 0}));
}

TEST_F(SyncTallyTest, InACacheWCopiesOfAnEvictedKeyCount) {
  Write({"set", "k", "v"});
  SyncTally tally = Tally();
  tally.AllowForEviction();
  EXPECT_EQ(Report(&tally, {2, 0, kSilent}), (SyncedCopies{1, 0}));
  EXPECT_EQ(Report(&tally, {2, 0, 0}), (SyncedCopies{1, 1}));
}

TEST_F(SyncTallyTest, AddedNotesKeepTheirKeysSlotsAndW) {
  Write({"eval", "text", "1", "k"}, 1);
  writes_.NoteSloppy();
  UnsyncedWrites all;
  for (int i = 0; i < 1000; ++i) {
    Write({"set", "{j}" + std::to_string(i), "v"});
    all.Add(state_.settings.keys, writes_);
    writes_.Clear();
  }
  EXPECT_LT(all.Keys().size(), 200U);
  EXPECT_EQ(all.Keys().back().bytes, "{j}999");
  EXPECT_EQ(all.Slots().size(), 2U);
  EXPECT_EQ(all.least_w(), 1);
  EXPECT_TRUE(all.sloppy());
  EXPECT_TRUE(writes_.TakeHasWritten());
}

TEST_F(SyncTallyTest, ManyWritesLeaveFewKeysAndAllTheirSlots) {
  for (int i = 0; i < 1000; ++i) Write({"set", "{k}" + std::to_string(i), "v"});
  EXPECT_LT(writes_.Keys().size(), 200U);
  EXPECT_EQ(writes_.Keys().back().bytes, "{k}999");
  EXPECT_EQ(writes_.Slots(), std::vector{slot_});
  Write({"move", "k", "1"});
  EXPECT_EQ(writes_.Slots().size(), kSlotCount);
}

}  // namespace
}  // namespace cartwheel
