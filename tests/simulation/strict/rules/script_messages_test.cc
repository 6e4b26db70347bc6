// Subscribers get the messages of a strict database's scripts once, also if the home changes.
#include <gtest/gtest.h>

#include "cluster/pubsub/seen_ids.h"
#include "tests/simulation/strict/rules/hand_ring.h"

namespace cartwheel::sim {
namespace {

HandRing::Command Publishing(std::string_view text) {
  return {"eval", "redis.call('publish', 'news', ARGV[1]) return 'OK'", "0", text};
}

TEST(StrictMessages, ANewHomeSendsTheMessagesThatTheOldOneHeld) {
  HandRing ring;
  ring.Lose(&HandFrame::Is<FeedResponse>);
  ASSERT_EQ(ring.Ask(1, Publishing("a")), "OK");
  ASSERT_EQ(ring.Ask(2, Publishing("b")), "OK");
  ring.Only({1, 2});
  ring.LoseNothing();
  ASSERT_EQ(ring.Ask(1, Publishing("c")), "OK");
  EXPECT_EQ(ring.heard(1), "abc");
  EXPECT_EQ(ring.heard(2), "abc");
}

TEST(StrictMessages, AMessageThatTwoHomesSendArrivesOnce) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(1, Publishing("a")), "OK");
  ring.Only({1, 2});
  ASSERT_EQ(ring.Ask(1, Publishing("b")), "OK");
  EXPECT_EQ(ring.heard(1), "ab");
  EXPECT_EQ(ring.heard(2), "ab");
}

TEST(StrictMessages, ARepeatedMessageOfTheOnlyReplicaArrivesOnce) {
  HandRing ring(2, 1);
  ring.Lose(&HandFrame::Is<Publish>);
  ASSERT_EQ(ring.Ask(0, Publishing("a")), "OK");
  const std::vector<HandFrame> frames = ring.lost();
  ring.LoseNothing();
  ring.Deliver(frames);
  ring.Deliver(frames);
  EXPECT_EQ(ring.heard(1), "a");
}

TEST(StrictMessages, AMessageWaitsUntilItsBatchIsChosen) {
  HandRing ring;
  ring.Lose(&HandFrame::Feeds);
  const uint64_t script = ring.Begin(0, Publishing("a"));
  EXPECT_EQ(ring.heard(1), "");
  ring.LoseNothing();
  ASSERT_EQ(ring.Await(script), "OK");
  EXPECT_EQ(ring.heard(1), "a");
}

TEST(StrictMessages, AnIdleHomeSettlesItsMessages) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(1, Publishing("a")), "OK");
  ring.Restart(2);
  ring.Run(2 * HandRing::kTimeoutMs);
  ring.Only({1, 2});
  ASSERT_EQ(ring.Ask(1, Publishing("b")), "OK");
  EXPECT_EQ(ring.heard(2), "ab");
}

TEST(StrictMessages, IdsMayComeInAnyOrderAndIdleRangesGoFirst) {
  SeenIds seen;
  for (const uint64_t id : {3, 1, 2, 4}) EXPECT_TRUE(seen.Add(id));
  for (const uint64_t id : {1, 2, 3, 4}) EXPECT_FALSE(seen.Add(id));
  for (uint64_t range = 1; range < SeenIds::kMostRanges; ++range) seen.Add(10 * range);
  EXPECT_FALSE(seen.Add(3));
  EXPECT_TRUE(seen.Add(1));
}

}  // namespace
}  // namespace cartwheel::sim
