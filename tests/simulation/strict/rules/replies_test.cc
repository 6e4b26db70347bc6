// When a reply of a strict database may reach its client.
#include <gtest/gtest.h>

#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

// Heartbeats pass all the time, so only the batch is missing.
void ExpectReplyOnlyWithTheBatch(HandRing* ring, uint64_t call, std::string_view reply) {
  ring->Run(2 * HandRing::kTimeoutMs);
  EXPECT_EQ(ring->ReplyTo(call), kUnanswered);
  ring->LoseNothing();
  EXPECT_EQ(ring->Await(call), reply);
}

TEST(StrictReplies, AWriteWaitsUntilItsBatchIsChosen) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  ExpectReplyOnlyWithTheBatch(&ring, ring.Begin(0, {"set", "k", "v"}), "OK");
}

TEST(StrictReplies, AReadWaitsUntilWhatItSawIsChosen) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  ring.Begin(1, {"set", "k", "v"});
  ExpectReplyOnlyWithTheBatch(&ring, ring.Begin(0, {"get", "k"}), "v");
}

TEST(StrictReplies, AnEarlyReceiptWaitsForItsSerial) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  ring.Begin(0, {"set", "k", "v"});
  ExpectReplyOnlyWithTheBatch(&ring, ring.Begin(1, {"get", "k"}), "v");
}

TEST(StrictReplies, TwoOfFiveReplicasAnswerNothing) {
  HandRing ring(5, 5);
  ring.Lose([](const HandFrame& frame) { return frame.to > 1 && frame.Feeds(); });
  ExpectReplyOnlyWithTheBatch(&ring, ring.Begin(1, {"set", "k", "v"}), "OK");
}

TEST(StrictReplies, AnEarlyReceiptEndsWithItsBallot) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  const uint64_t write = ring.Begin(2, {"set", "k", "v"});
  // The next home's first batch gives node 2 a higher serial, without that write.
  ring.Only({1, 2});
  ring.LoseNothing();
  ASSERT_EQ(ring.Await(write), "OK");
  EXPECT_EQ(ring.Ask(1, {"get", "k"}), "v");
}

TEST(StrictReplies, ADeposedHomeAnswersNoRead) {
  HandRing ring;
  ring.Only({1, 2});
  ASSERT_EQ(ring.Ask(1, {"set", "k", "v"}), "OK");
  ring.Only({0, 1, 2});
  EXPECT_EQ(ring.Ask(0, {"get", "k"}), "v");
}

}  // namespace
}  // namespace cartwheel::sim
