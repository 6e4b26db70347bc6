#include "server/tracking/tracking.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/server/pipeline/pipeline_fixture.h"

namespace cartwheel {
namespace {

class TrackingTest : public PipelineTest {
 protected:
  void Track(const std::string& options) {
    Session& session = pipeline_->session();
    session.id = 1;
    session.resp = Resp::k3;
    core_.server()->sessions.Add(&session);
    Send("CLIENT TRACKING ON " + options + "\r\n");
    ASSERT_EQ(Output(), "+OK\r\n");
  }
  void Change(const std::string& key) { core_.server()->tracking.OnChanged({{Key{0, key}}}); }
  void FindNothing(const std::string& key) { core_.Fail(key, ReadAnswer{}); }
  static std::string Invalidated(const std::string& key) {
    return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\n" + key + "\r\n";
  }
};

TEST_F(TrackingTest, AReadThatRacesAWriteIsInvalidatedBehindItsReply) {
  Track("");
  Send("GET a\r\nGET b\r\n");
  FindNothing("b");
  Change("b");
  FindNothing("a");
  EXPECT_EQ(Output(), "_\r\n_\r\n" + Invalidated("b"));
  for (const char* key : {"a", "a", "b"}) Change(key);
  EXPECT_EQ(Output(), Invalidated("a"));
}

TEST_F(TrackingTest, CachingHoldsForATransactionThatRacesAWrite) {
  Track("OPTIN");
  Send("CLIENT CACHING YES\r\nMULTI\r\nGET a\r\nEXEC\r\nGET b\r\n");
  Output();
  Change("a");
  core_.Answer("a");
  EXPECT_EQ(Output(), "*1\r\n_\r\n" + Invalidated("a"));
  FindNothing("b");
  Change("b");
  EXPECT_EQ(Output(), "_\r\n");
}

TEST_F(TrackingTest, NoLoopDoesNotHideTheWriteOfAnotherClient) {
  Track("BCAST NOLOOP");
  Send("SET a 1\r\nSET b 1\r\n");
  for (const char* key : {"a", "b", "b"}) Change(key);
  core_.AnswerAll();
  EXPECT_EQ(Output(), "+OK\r\n+OK\r\n" + Invalidated("b"));
}

TEST_F(TrackingTest, AClientThatDoesNotReadLosesAllKeysInsteadOfFillingMemory) {
  Track("BCAST");
  const std::string key(kMaxKeyBytes, 'k');
  for (size_t i = 0; i < 2 * kMostOutputBytes / key.size(); ++i) Change(key);
  EXPECT_LT(Output().size(), kMostOutputBytes + 2 * key.size());
  Server& server = *core_.server();
  server.now.mono_us = server.timers.NextDue();
  server.timers.RunDue(server.now.mono_us);
  EXPECT_EQ(Output(), ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST(TrackingTableTest, ClosedConnectionsDoNotPileUpUnderAKey) {
  TrackingTable table;
  for (uint64_t id = 1; id <= 100; ++id) table.Add("k", id, {1, id});
  EXPECT_LT(table.items(), 10U);
  EXPECT_EQ(table.Take("k").front(), 1U);
  EXPECT_EQ(table.items(), 0U);
}

}  // namespace
}  // namespace cartwheel
