// A coordinator's calls on a strict database take effect once, and in their order.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

// A request without calls only tells the lane's marks.
bool CarriesCalls(const HandFrame& frame) {
  return frame.As<CallsRequest>().value_or(CallsRequest()).count > 0;
}

TEST(StrictLanes, ANewHomeAnswersFromItsReceipts) {
  HandRing ring;
  ring.Lose(&HandFrame::Is<CallsResponse>);
  const uint64_t call = ring.Begin(2, {"incr", "k"});
  ASSERT_TRUE(ring.Has(1, "k"));
  ring.Only({1, 2});
  ring.LoseNothing();
  EXPECT_EQ(ring.Await(call), "1");
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "1");
}

TEST(StrictLanes, AFailedCallNeverRunsBehindALaterOne) {
  HandRing ring;
  ring.Lose(CarriesCalls);
  ASSERT_EQ(ring.Ask(1, {"set", "k", "failed"}), kCallFailed);
  ring.LoseNothing();
  ASSERT_EQ(ring.Ask(1, {"set", "k", "later"}), "OK");
  ring.Deliver(ring.lost());
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "later");
}

TEST(StrictLanes, ACallWaitsForTheOneInFrontOfIt) {
  HandRing ring;
  ring.Lose(CarriesCalls);
  ring.Begin(1, {"append", "k", "a"});
  ring.LoseNothing();
  EXPECT_EQ(ring.Ask(1, {"append", "k", "b"}), "2");
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "ab");
}

TEST(StrictLanes, TheHomeRefusesACallOfAnEarlierRun) {
  HandRing ring;
  // So the late call's number is not below the floor of the next run.
  ASSERT_EQ(ring.Ask(1, {"set", "k", "first"}), "OK");
  ring.Lose(CarriesCalls);
  ring.Begin(1, {"set", "k", "earlier run"});
  ring.LoseNothing();
  ring.Restart(1);
  ASSERT_EQ(ring.Ask(1, {"set", "k", "later run"}), "OK");
  ring.Deliver(ring.lost());
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "later run");
}

TEST(StrictLanes, APopsReceiptStaysWhileItsPutBackIsOpen) {
  // After node-timeout, the put-back becomes a new call.
  for (const int64_t open_ms : {2 * HandRing::kTimeoutMs, 2 * NodeOptions().node_timeout_ms}) {
    HandRing ring;
    const uint64_t pop = ring.Begin(1, {"blpop", "jobs", "0"});
    ring.Lose(CarriesCalls);
    ring.Submit(1, EndWaitOperation{pop, WaitEnd::kGone});
    ASSERT_EQ(ring.Ask(0, {"rpush", "jobs", "job"}), "1");
    ring.Run(open_ms);
    ASSERT_EQ(ring.Ask(0, {"llen", "jobs"}), "0");
    ring.Restart(1);
    ring.LoseNothing();
    EXPECT_EQ(ring.Ask(1, {"llen", "jobs"}), "1") << "after " << open_ms << " ms";
  }
}

TEST(StrictLanes, TwoStartsFromOneCopyTakeTwoRuns) {
  HandRing ring(4);
  ring.CopyDisk(3);
  for (int start = 0; start < 3; ++start) ring.Restart(3);
  ASSERT_EQ(ring.Ask(3, {"set", "k", "first"}), "OK");
  ring.Restart(3, Loss::kSinceCopy);
  ring.Lose(&HandFrame::Is<CallsResponse>);
  const uint64_t call = ring.Begin(3, {"set", "k", "second"});
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  const std::vector<HandFrame> refusal = ring.lost();
  ring.LoseNothing();
  ASSERT_EQ(ring.Await(call), "OK");
  ring.Restart(3, Loss::kSinceCopy);
  ring.Lose(&HandFrame::Is<CallsResponse>);
  const uint64_t read = ring.Begin(3, {"get", "k"});
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  ring.LoseNothing();
  ring.Deliver(refusal);
  EXPECT_EQ(ring.Await(read), "second");
}

}  // namespace
}  // namespace cartwheel::sim
