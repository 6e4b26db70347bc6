#include <gtest/gtest.h>

#include <string>

#include "commands/reply_bound.h"
#include "tests/unit/server/pipeline/pipeline_fixture.h"

namespace cartwheel {
namespace {

class DeferredReadsTest : public PipelineTest {
 protected:
  void RefuseAsLarge(std::string_view key, uint64_t bytes) {
    ProgramAnswer refusal;
    refusal.outcome.reply = RefusalOf(bytes);
    core_.Fail(key, std::move(refusal));
    Turn();
  }
  void Miss(std::string_view key) {
    core_.Fail(key, ReadAnswer{});
    Turn();
  }
  ReadBudget& budget() { return core_.server()->reads; }
};

TEST_F(DeferredReadsTest, ALaterReadIsRepeatedTooAndAWriteWaitsForBoth) {
  Send("GET k\r\nGET k\r\nSET k 1\r\n");
  RefuseAsLarge("k", 100'000);
  EXPECT_EQ(core_.Waiting(), "k");  // the repeat waits for the open read
  Miss("k");
  EXPECT_EQ(Output(), "");
  EXPECT_EQ(core_.Waiting(), "kk");
  Miss("k");
  Miss("k");
  core_.Answer("k");
  EXPECT_EQ(Output(), "$-1\r\n$-1\r\n+OK\r\n");
}

TEST_F(DeferredReadsTest, ARepeatWaitsForTheBudgetAndTakesNoOperationMeanwhile) {
  budget().Reserve(budget().MostReservedBytes());
  Send("GET k\r\n");
  RefuseAsLarge("k", 100'000);
  EXPECT_EQ(core_.Waiting(), "");
  EXPECT_EQ(core_.server()->calls.operations(), 0U);
  budget().Release(budget().MostReservedBytes());
  budget().BeginTurn();
  Turn();
  Miss("k");
  EXPECT_EQ(Output(), "$-1\r\n");
  budget().BeginTurn();
  EXPECT_TRUE(budget().IsIdle());
}

TEST_F(DeferredReadsTest, AnMGetOfTooMuchIsRefusedBeforeItLoadsAValue) {
  Send("MGET a b c\r\n");
  for (const char* key : {"a", "b", "c"}) RefuseAsLarge(key, 400 << 20);
  EXPECT_EQ(core_.Waiting(), "");
  EXPECT_EQ(Output(), "-ERR the values of this command are too large together\r\n");
}

TEST_F(DeferredReadsTest, AClientThatIsGoneLeavesNothingBehind) {
  budget().Reserve(budget().MostReservedBytes());
  Send("GET k\r\n");
  RefuseAsLarge("k", 100'000);
  pipeline_.reset();
  budget().Release(budget().MostReservedBytes());
  budget().BeginTurn();
  EXPECT_EQ(budget().SpareBytes(), budget().MostReservedBytes());
  EXPECT_EQ(budget().deferred, 0U);
  EXPECT_EQ(core_.server()->calls.in_flight(), 0U);
}

}  // namespace
}  // namespace cartwheel
