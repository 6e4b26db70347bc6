// Node 1 of three stops, starts, or sees a peer do so.
#include "cluster/requests/home_duty.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/simulation/programs.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/requests/end_turn.h"
#include "tests/unit/cluster/requests/lone_coordinator.h"

namespace cartwheel {
namespace {

constexpr NodeId kSelf = 1;

class HomeDutyTest : public LoneCoordinator {
 protected:
  HomeDutyTest() : LoneCoordinator(kSelf) {
    Know(RingOf(3));
    while (context_.homes.FirstLive(SlotOf(key_)) != kSelf) key_ += "k";
  }
  static uint16_t SlotOf(const std::string& key) {
    return PositionOf(0, key, Partitioner::kSlot).slot;
  }

  // One turn of the node; how many frames of each type it sends to each peer is in `sent_`.
  template <typename Work>
  void Step(int64_t now_us, Work work) {
    Effects effects;
    const NodeStep step{{now_us, 1000}, &effects};
    work(step);
    duty_->Finish(step);
    EndTurnOf(&coordinator_, step);
    duty_->Finish(step);
    for (const Send& send : effects.outbox.sends) {
      const FrameReader reader(effects.outbox.FrameOf(send));
      ++sent_[FrameType(reader.fields())];
      DutyNotice notice;
      if (FrameType(reader.fields()) == DutyNotice::kType) {
        ASSERT_TRUE(Decode(reader.fields(), &notice));
        told_ = notice;
      }
    }
    answers_ += effects.answers.size();
  }
  void Tick(int64_t now_us) {
    Step(now_us, [&](const NodeStep& step) {
      coordinator_.Tick(step);
      duty_->Tick(step);
    });
  }
  void Increment(int64_t now_us) {
    ProgramOperation program = sim::MakeProgram({0, key_}, {"incr", key_});
    Step(now_us, [&](const NodeStep& step) { coordinator_.Start(step, 1, std::move(program)); });
  }
  // The peers live, but confirm nothing: the round ends without a quorum.
  void WaitForAnAnswer(int64_t now_us) {
    for (; answers_ == 0; now_us += kMs) {
      for (const NodeId peer : {2, 3}) context_.liveness.Answered(peer, now_us);
      Tick(now_us);
    }
  }
  void HearAll() {
    for (const NodeId peer : {2, 3}) duty_->OnPing(peer, {.stamp = {1, 1}});
  }
  void Confirm(int64_t now_us, NodeId peer) {
    Step(now_us,
         [&](const NodeStep&) { duty_->OnHeard(peer, {.epoch = 1, .stamp = told_.stamp}); });
  }

  std::string key_ = "k";
  std::optional<HomeDuty> duty_;
  std::map<int, int> sent_;
  DutyNotice told_;
  size_t answers_ = 0;
};

TEST_F(HomeDutyTest, AReturningHomeBeginsWhenTheOthersHaveFinished) {
  duty_.emplace(&context_, &coordinator_, true);
  EXPECT_NE(context_.homes.Of(SlotOf(key_)), kSelf);
  Tick(kMs);
  EXPECT_EQ(sent_[DutyNotice::kType], 0) << "it has heard nobody";
  HearAll();
  Tick(100 * kMs);
  EXPECT_EQ(sent_[DutyNotice::kType], 2);
  EXPECT_FALSE(told_.off_duty);
  EXPECT_EQ(context_.homes.Of(SlotOf(key_)), kSelf);

  Increment(101 * kMs);
  Confirm(102 * kMs, 2);
  EXPECT_EQ(sent_[ConfirmRequest::kType], 0) << "node 3 may have a round under way";
  Confirm(103 * kMs, 3);
  EXPECT_GT(sent_[ConfirmRequest::kType], 0);
}

TEST_F(HomeDutyTest, AReturningHomeFirstLearnsTheTime) {
  duty_.emplace(&context_, &coordinator_, true);
  context_.replica.set_knows_time(false);
  HearAll();
  Tick(100 * kMs);
  EXPECT_NE(context_.homes.Of(SlotOf(key_)), kSelf);
  context_.replica.set_knows_time(true);
  Tick(200 * kMs);
  EXPECT_EQ(context_.homes.Of(SlotOf(key_)), kSelf);
}

TEST_F(HomeDutyTest, AReturningHomeWaitsForNobodyForEver) {
  duty_.emplace(&context_, &coordinator_, true);
  Tick(kMs);
  HearAll();
  Tick(100 * kMs);
  Increment(101 * kMs);
  Tick(200 * kMs);
  EXPECT_EQ(sent_[DutyNotice::kType], 4) << "it is said again";
  EXPECT_EQ(sent_[ConfirmRequest::kType], 0);
  Tick(100 * kMs + context_.timeouts.ReplicaUs());
  EXPECT_GT(sent_[ConfirmRequest::kType], 0);
}

TEST_F(HomeDutyTest, AStoppingHomeFinishesItsRoundsAndPassesOnNewPrograms) {
  duty_.emplace(&context_, &coordinator_, false);
  Increment(kMs);
  EXPECT_EQ(sent_[ConfirmRequest::kType], 2);  // one round asks both peers
  Step(2 * kMs, [&](const NodeStep& step) { duty_->Leave(step); });
  Increment(3 * kMs);
  EXPECT_EQ(sent_[DutyNotice::kType], 0);
  EXPECT_EQ(sent_[ProgramRequest::kType], 0);
  WaitForAnAnswer(4 * kMs);
  EXPECT_EQ(sent_[DutyNotice::kType], 2);
  EXPECT_TRUE(told_.off_duty);
  EXPECT_EQ(sent_[ProgramRequest::kType], 1) << "the second, to the next home";
  EXPECT_FALSE(duty_->HasLeft());
  for (const NodeId peer : {2, 3}) Confirm(2000 * kMs, peer);
  EXPECT_TRUE(duty_->HasLeft());
}

TEST_F(HomeDutyTest, APeerThatComesIsAnsweredWhenItsRoundsAreDone) {
  while (context_.ring->PreferenceList(SlotOf(key_))[0] != 2) key_ += "k";
  duty_.emplace(&context_, &coordinator_, false);
  Step(kMs, [&](const NodeStep&) { duty_->OnPing(2, {.stamp = {1, 1}, .off_duty = true}); });
  if (context_.homes.Of(SlotOf(key_)) != kSelf)
    duty_->OnPing(3, {.stamp = {1, 1}, .off_duty = true});
  ASSERT_EQ(context_.homes.Of(SlotOf(key_)), kSelf);
  Increment(2 * kMs);
  const DutyNotice notice{.epoch = 1, .off_duty = false, .stamp = {1, 2}};
  Step(3 * kMs, [&](const NodeStep& step) { duty_->OnNotice(step, 2, notice); });
  EXPECT_EQ(context_.homes.Of(SlotOf(key_)), 2u);
  Tick(190 * kMs);
  EXPECT_EQ(sent_[DutyHeard::kType], 0);
  // The round has no quorum. Its program goes to the peer before that stops waiting.
  Tick(210 * kMs);
  EXPECT_EQ(sent_[DutyHeard::kType], 1);
  Tick(249 * kMs);
  EXPECT_EQ(sent_[ProgramRequest::kType], 1);
  // News that comes late changes nothing.
  Step(3000 * kMs, [&](const NodeStep&) { duty_->OnPing(2, {.stamp = {1, 1}, .off_duty = true}); });
  EXPECT_EQ(context_.homes.Of(SlotOf(key_)), 2u);
}

}  // namespace
}  // namespace cartwheel
