// A database loses nothing when it stops being strict, or begins to.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

// Returns whether the database has the mode afterwards.
bool Switches(HandRing* ring, bool on, bool force = false) {
  ring->Await(ring->Submit(0, StrictOperation{HandRing::kDb, on, force}));
  return ring->node(0).cluster().state().StrictModeOf(HandRing::kDb) ==
         (on ? StrictMode::kOn : StrictMode::kOff);
}

TEST(StrictSwitch, OffPutsBackThePopOfACoordinatorThatHasRestarted) {
  HandRing ring;
  ring.Begin(1, {"blpop", "jobs", "0"});
  ring.Lose(&HandFrame::Is<CallsResponse>);
  ASSERT_EQ(ring.Ask(0, {"rpush", "jobs", "job"}), "1");
  ring.Restart(1);
  ring.LoseNothing();
  ring.Run(HandRing::kTimeoutMs);
  const int64_t before_ms = ring.wall_ms();
  ASSERT_TRUE(Switches(&ring, false));
  EXPECT_LT(ring.wall_ms() - before_ms, 2 * HandRing::kTimeoutMs);
  EXPECT_EQ(ring.Ask(0, {"llen", "jobs"}), "1");
}

TEST(StrictSwitch, OffPutsBackThePopOfACoordinatorThatHasGone) {
  HandRing ring(4);
  ring.Begin(3, {"blpop", "jobs", "0"});
  ring.Run(HandRing::kTimeoutMs);
  ring.Only({0, 1, 2});
  ASSERT_EQ(ring.Ask(0, {"rpush", "jobs", "job"}), "1");
  ring.Submit(0, RemoveOperation{{ring.node(3).id()}, true});
  ASSERT_TRUE(ring.RunUntil([&] { return Switches(&ring, false); }));
  EXPECT_EQ(ring.Ask(0, {"llen", "jobs"}), "1");
}

TEST(StrictSwitch, OffNeedsForceWhileAllCopiesOfAKeyAreDamaged) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  for (size_t node = 0; node < 3; ++node) ring.Damage(node, "k");
  ASSERT_EQ(ring.Ask(0, {"get", "k"}), kCallFailed);
  EXPECT_FALSE(Switches(&ring, false));
  EXPECT_TRUE(Switches(&ring, false, true));
}

TEST(StrictSwitch, OnKeepsAKeyWhoseDamageShowsAfterTheComparison) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  ASSERT_TRUE(Switches(&ring, false));
  ring.Lose([](const HandFrame& frame) {
    const std::optional<SwitchRequest> request = frame.As<SwitchRequest>();
    return frame.Is<MergeRequest>() ||
           (request && request->step == SwitchStep::kCompare && frame.to == 2);
  });
  const uint64_t on = ring.Submit(1, StrictOperation{HandRing::kDb, true});
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  const std::vector<HandFrame> comparison = ring.lost();
  ring.Damage(0, "k");
  ring.Submit(1, ReadOperation{.key = {HandRing::kDb, "k"}, .explain = true});
  ASSERT_FALSE(ring.Has(0, "k"));
  ring.Deliver(comparison);
  ring.Await(on);
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "v");
}

TEST(StrictSwitch, OnDropsAHintThatCameAfterTheHandOver) {
  HandRing ring(4);
  ASSERT_TRUE(Switches(&ring, false));
  ring.Only({0, 1, 3});
  ring.Run(10 * HandRing::kTimeoutMs);
  ring.Lose([](const HandFrame& frame) { return frame.to == 3 && frame.Is<MergeRequest>(); });
  ring.Await(
      ring.Submit(0, PutOperation{{HandRing::kDb, "k"}, {}, Kind::kValue, std::string("v")}));
  const std::vector<HandFrame> hint = ring.lost();
  ring.Only({0, 1, 2, 3});
  ring.LoseNothing();
  ring.Run(10 * HandRing::kTimeoutMs);

  ring.Lose([](const HandFrame& frame) {
    const std::optional<SwitchRequest> request = frame.As<SwitchRequest>();
    return request && request->step == SwitchStep::kCompare && frame.to == 2;
  });
  const uint64_t on = ring.Submit(0, StrictOperation{HandRing::kDb, true});
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  const std::vector<HandFrame> comparison = ring.lost();
  ring.Deliver(hint);
  ASSERT_EQ(ring.node(3).status().counters().hints_pending, 1U);
  ring.Deliver(comparison);
  ring.Await(on);
  ring.Run(10 * HandRing::kTimeoutMs);
  EXPECT_EQ(ring.node(3).status().counters().hints_pending, 0U);
  EXPECT_EQ(ring.Ask(3, {"get", "k"}), "v");
}

TEST(StrictSwitch, ItWaitsForAMemberThatSeemsDownAndStillAnswers) {
  HandRing ring;
  ASSERT_TRUE(Switches(&ring, false));
  ring.Lose([](const HandFrame& frame) { return frame.from == 2 && frame.to == 0; });
  ring.Submit(0, PutOperation{.key = {0, "times out"}, .context = {}, .bytes = {}, .w = 3});
  const uint64_t on = ring.Submit(0, StrictOperation{HandRing::kDb, true});
  const auto answer = std::ranges::find_if(ring.lost(), &HandFrame::Is<SwitchResponse>);
  ASSERT_NE(answer, ring.lost().end());
  SwitchResponse at_work = answer->As<SwitchResponse>().value_or(SwitchResponse());
  at_work.is_done = false;
  for (int i = 0; i < 4; ++i) {
    ring.Tell(2, 0, at_work);
    ring.Run(HandRing::kTimeoutMs * 4 / 5);
  }
  ring.LoseNothing();
  ring.Await(on);
  EXPECT_EQ(ring.node(0).cluster().state().StrictModeOf(HandRing::kDb), StrictMode::kOn);
}

TEST(StrictSwitch, ReplicasThatLosePowerBeforeTheFirstBatchNeedNoForce) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"set", "k", "v"}), "OK");
  ASSERT_TRUE(Switches(&ring, false));
  ring.Lose(&HandFrame::Is<SerialRequest>);
  ASSERT_TRUE(Switches(&ring, true));
  ring.Restart(0, Loss::kTail);
  ring.Restart(1, Loss::kTail);
  ring.LoseNothing();
  EXPECT_EQ(ring.Ask(2, {"get", "k"}), "v");
}

}  // namespace
}  // namespace cartwheel::sim
