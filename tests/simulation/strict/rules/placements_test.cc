// A strict database goes from three replicas to five.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

class StrictPlacements : public testing::Test {
 protected:
  void Grow() { ring_.Submit(0, SettingsOperation{{5, 3, 3}}); }
  bool Switches(size_t node) const {
    return ring_.node(node).cluster().state().phase == MotionPhase::kSwitch;
  }
  // In the switch, only node 1 gets the batches of node 0. The two are a majority of three.
  void SwitchWithTwo() {
    ring_.Lose([this](const HandFrame& frame) {
      return Switches(frame.from) && frame.to > 1 && frame.Feeds();
    });
    Grow();
    ASSERT_TRUE(ring_.RunUntil([this] { return Switches(0); }));
  }

  HandRing ring_{5};
};

TEST_F(StrictPlacements, DuringTheSwitchABatchNeedsBothMajorities) {
  // Without reports the switch never ends.
  ring_.Lose(
      [this](const HandFrame& frame) { return Switches(frame.from) && frame.Is<MotionReport>(); });
  Grow();
  ASSERT_TRUE(ring_.RunUntil([this] { return Switches(0); }));
  ASSERT_EQ(ring_.Ask(0, {"set", "k", "all"}), "OK");
  ring_.Only({0, 1});
  EXPECT_EQ(ring_.Ask(0, {"set", "k", "most of three"}), kCallFailed);
  ring_.Only({0, 3, 4});
  EXPECT_EQ(ring_.Ask(0, {"set", "k", "most of five"}), kCallFailed);
  ring_.Only({0, 1, 3});
  EXPECT_EQ(ring_.Ask(0, {"set", "k", "most of both"}), "OK");
  EXPECT_TRUE(Switches(0));
}

TEST_F(StrictPlacements, TheSwitchLastsUntilTheTargetHoldsABatch) {
  SwitchWithTwo();
  const auto rests = [this] { return !ring_.node(0).cluster().state().in_motion(); };
  EXPECT_FALSE(ring_.RunUntil(rests));
  ring_.LoseNothing();
  EXPECT_TRUE(ring_.RunUntil(rests));
}

TEST_F(StrictPlacements, ABallotEndsWithItsPlacement) {
  ring_.Lose(&HandFrame::Feeds);
  ring_.Begin(0, {"set", "k", "v"});
  const std::vector<HandFrame> late = ring_.lost();
  // Nobody stands, so no higher promise refuses the late batch.
  ring_.Lose([](const HandFrame& frame) { return frame.Feeds() || frame.Is<SerialRequest>(); });
  Grow();
  ASSERT_TRUE(ring_.RunUntil([this] {
    return ring_.node(0).cluster().state().in_motion() &&
           ring_.node(1).cluster().state().in_motion();
  }));
  ring_.Deliver(late);
  EXPECT_FALSE(ring_.Has(1, "k"));

  ring_.Only({0, 1});
  ring_.Lose([](const HandFrame&) { return true; });
  ring_.Run(HandRing::kTimeoutMs);
  for (const HandFrame& frame : ring_.lost()) EXPECT_FALSE(frame.Is<FeedRequest>());
}

}  // namespace
}  // namespace cartwheel::sim
