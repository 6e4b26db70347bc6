// How a coordinator handles a peer that stands still. It gets messages only from the test.
#include <gtest/gtest.h>

#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/requests/lone_coordinator.h"

namespace cartwheel {
namespace {

class CoordinatorStallTest : public LoneCoordinator {
 protected:
  CoordinatorStallTest() : LoneCoordinator(1) {
    Know(RingOf(3));
    for (const NodeId peer : {2, 3}) context_.liveness.Measure(peer, 500, 1000 * kMs);
  }

  template <typename Work>
  void At(int64_t ms, Work work) {
    Effects effects;
    work(NodeStep{{ms * kMs, ms}, &effects});
    for (Answer& answer : effects.answers) answers_.push_back(std::move(answer));
    for (const Send& send : effects.outbox.sends) {
      const std::string frame = effects.outbox.CopyFrame(send);
      const FrameReader reader(frame);
      const uint8_t type = FrameType(reader.fields());
      pings_ += type == Ping::kType ? 1 : 0;
      MintRequest mint;
      if (type != MintRequest::kType) continue;
      ASSERT_TRUE(Decode(reader.fields(), &mint));
      mints_.push_back({send.to, mint.request, mint.patience_us, mint.attempt});
    }
  }
  // A SET of a key whose first two replicas are others.
  void Set(int64_t ms, size_t bytes = 1) {
    PutOperation put{.key = {0, ""}, .context = {}, .bytes = std::string(bytes, 'v')};
    for (int i = 0; put.key.bytes.empty(); ++i) {
      const uint16_t slot = PositionOf(0, std::to_string(i), Partitioner::kSlot).slot;
      if (context_.ring->PreferenceList(slot)[2] == 1) put.key.bytes = std::to_string(i);
    }
    At(ms, [&](const NodeStep& step) { coordinator_.Start(step, 1, std::move(put)); });
  }
  void Tick(int64_t ms) {
    At(ms, [&](const NodeStep& step) { coordinator_.Tick(step); });
  }
  // Every millisecond, as a loop with nothing else to do.
  void TickUntil(int64_t from_ms, int64_t to_ms) {
    for (int64_t ms = from_ms; ms <= to_ms; ++ms) {
      if (coordinator_.NextDeadline() <= ms * kMs) Tick(ms);
    }
  }

  struct Mint {
    NodeId to;
    uint64_t request;
    int64_t patience_us;
    uint8_t attempt;
  };
  std::vector<Mint> mints_;
  std::vector<Answer> answers_;
  int pings_ = 0;
};

TEST_F(CoordinatorStallTest, AWriteGoesToTheNextWhenItsMinterRefusesItByThen) {
  Set(1000);
  ASSERT_EQ(mints_.size(), 1U);
  EXPECT_EQ(mints_[0].patience_us, 30 * kMs);
  TickUntil(1001, 1029);
  EXPECT_EQ(pings_, 1);
  EXPECT_EQ(mints_.size(), 1U);
  TickUntil(1030, 1032);
  ASSERT_EQ(mints_.size(), 2U);
  EXPECT_NE(mints_[1].to, mints_[0].to);
  EXPECT_EQ(mints_[1].attempt, 1);
  EXPECT_EQ(context_.counters.hedged_writes, 1U);
  EXPECT_EQ(context_.counters.stalls, 1U);

  Set(1033);
  ASSERT_EQ(mints_.size(), 3U);
  EXPECT_EQ(mints_[2].to, mints_[1].to) << "one stall is enough: later writes avoid the node";
  context_.liveness.Answered(mints_[0].to, 1040 * kMs);
  Set(1041);
  EXPECT_EQ(mints_[3].to, mints_[0].to) << "until it answers";
}

TEST_F(CoordinatorStallTest, AWriteWaitsUntilItsMinterRefusesItAlsoWhenThatStalls) {
  Set(1000);
  TickUntil(1001, 1019);
  Set(1020);
  TickUntil(1020, 1049);
  EXPECT_EQ(context_.counters.hedged_writes, 1U);
  TickUntil(1050, 1052);
  EXPECT_EQ(context_.counters.hedged_writes, 2U);
}

TEST_F(CoordinatorStallTest, AMinterThatAnswersPingsWaitsForItsDiskAndIsLeftInPeace) {
  Set(1000);
  for (int64_t ms = 1001; ms < 1400; ++ms) {
    TickUntil(ms, ms);
    context_.liveness.Answered(mints_[0].to, ms * kMs);
  }
  EXPECT_EQ(mints_.size(), 1U);
}

TEST_F(CoordinatorStallTest, ATickThatComesLateSuspectsNobody) {
  Set(1000);
  Tick(1015);
  Tick(1040);  // was due at 1030: the answer to the ping may not be read yet
  EXPECT_EQ(mints_.size(), 1U);
  EXPECT_EQ(context_.counters.stalls, 0U);
}

TEST_F(CoordinatorStallTest, ALargeValueHasItsTime) {
  Set(1000, 2 << 20);
  EXPECT_GE(mints_.at(0).patience_us, 500 * kMs);
  TickUntil(1001, 1400);
  EXPECT_EQ(mints_.size(), 1U);
}

TEST_F(CoordinatorStallTest, TimeInWhichThisNodeDidNotRunDoesNotCount) {
  Set(1000);
  coordinator_.Forgive(60'000 * kMs);
  TickUntil(61'000, 61'014);
  EXPECT_EQ(pings_, 0);
  EXPECT_TRUE(answers_.empty());
  TickUntil(61'015, 61'999);
  EXPECT_TRUE(answers_.empty());
  TickUntil(62'000, 62'000);
  ASSERT_EQ(answers_.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<NoQuorum>(answers_[0].result));
}

}  // namespace
}  // namespace cartwheel
