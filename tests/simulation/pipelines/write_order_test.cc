// One connection sends increments without waiting for their replies, and some of them come back
// from their home. Each reply shows where its increment stands in the order.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class WriteOrder : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  WriteOrder() {
    const auto nodes =
        ring_.world.node(0).cluster().ring().Replicas(ring_.world.keys().SlotOf(0, "counter"));
    home_ = ring_.world.IndexOf(nodes[0]);
    next_home_ = ring_.world.IndexOf(nodes[1]);
    coordinator_ = ring_.world.IndexOf(nodes[2]);
    ring_.world.set_tamper([this](Delivery* delivery) {
      if (is_lost_ && is_lost_(*delivery)) delivery->Lose();
    });
  }

  void Increment(int node) { ring_.Begin(node, {0, MakeProgram(key_, {"incr", key_.bytes})}); }
  // Sends one each millisecond.
  void IncrementFor(int ms) {
    for (int i = 0; i < ms; ++i) {
      Increment(coordinator_);
      ring_.Run(1);
    }
  }
  Texts Replies() {
    ring_.Run(2000);
    Texts replies;
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* const done = std::get_if<ProgramAnswer>(&answer.result);
      const auto* const lack = std::get_if<NoQuorum>(&answer.result);
      const bool is_refused = lack != nullptr && lack->which == 'R';
      replies.push_back(done != nullptr ? TextOf(done->outcome.reply)
                                        : std::string(is_refused ? "refused" : "another failure"));
    }
    return replies;
  }
  void ExpectAllInOrder(size_t least) {
    const Texts replies = Replies();
    EXPECT_GE(replies.size(), least);
    for (size_t i = 0; i < replies.size(); ++i) ASSERT_EQ(replies[i], std::to_string(i + 1));
  }

  const Key key_{0, "counter"};
  SmallWorld ring_{3};
  int home_ = 0;
  int next_home_ = 0;
  int coordinator_ = 0;
  std::function<bool(const Delivery&)> is_lost_;
};

// The coordinator is the last to hear of the return. So the interim home gets further increments,
// while its round is stuck.
TEST_F(WriteOrder, HoldsWhenAReturnedHomeTakesOverAStuckRound) {
  ring_.world.Crash(home_, Loss::kNothing);
  ring_.Run(2000);
  ring_.world.network().SetDistance(home_, coordinator_, 10'000);
  bool has_returned = false;
  is_lost_ = [&](const Delivery& delivery) {
    has_returned = has_returned || delivery.Is(DutyNotice::kType);
    return has_returned && delivery.to == next_home_ &&
           (delivery.Is(ConfirmResponse::kType) || delivery.Is(VoteResponse::kType));
  };
  ring_.world.Start(home_);
  for (int ms = 0; ms < 3000 && !has_returned; ++ms) IncrementFor(1);
  ASSERT_TRUE(has_returned);
  IncrementFor(50);
  ExpectAllInOrder(50);
}

// The coordinator has no link to the home. The next home learns of the death before it has the
// witnesses' answers.
TEST_F(WriteOrder, HoldsWhenAHomeDiesWithProgramsThatAThirdNodeHasPassedOn) {
  ring_.world.network().Cut(coordinator_, home_, FaultKind::kTwoWayCut);
  ring_.world.network().Cut(home_, coordinator_, FaultKind::kTwoWayCut);
  ring_.Run(5000);
  int passed_on = 0;
  is_lost_ = [&](const Delivery& delivery) {
    const bool is_passed_on = delivery.Is(ProgramRequest::kType) && delivery.to == home_;
    passed_on += is_passed_on ? 1 : 0;
    return is_passed_on || delivery.Is(InquiryResponse::kType);
  };
  IncrementFor(10);
  ASSERT_GT(passed_on, 0);
  ring_.world.Crash(home_, Loss::kNothing);
  IncrementFor(40);
  is_lost_ = nullptr;
  IncrementFor(100);
  ExpectAllInOrder(150);
}

// The home has room again before the coordinator has heard of its refusal.
TEST_F(WriteOrder, AWriteThatHasComeBackFailsIfALaterOneHasRun) {
  ring_.world.network().SetDistance(home_, coordinator_, 10'000);
  ring_.world.SetFull(home_, true);
  Increment(coordinator_);
  ring_.Run(9);
  Increment(coordinator_);
  ring_.Run(6);
  ring_.world.SetFull(home_, false);
  EXPECT_EQ(Replies(), (Texts{"refused", "1"}));
  EXPECT_EQ(ring_.Get(coordinator_, key_.bytes), "1");
}

TEST_F(WriteOrder, AWriteThatHasComeBackGoesAgainBehindOneOfAnotherConnection) {
  ring_.world.network().SetDistance(home_, coordinator_, 10'000);
  ring_.world.SetFull(home_, true);
  ProgramOperation first = MakeProgram(key_, {"incr", key_.bytes});
  first.connection = 1;
  ring_.Begin(coordinator_, {0, std::move(first)});
  ring_.Run(9);
  Increment(coordinator_);
  ring_.Run(6);
  ring_.world.SetFull(home_, false);
  EXPECT_EQ(Replies(), (Texts{"2", "1"}));
}

// The home reads the confirmation after the round's deadline, but before its next tick.
TEST_F(WriteOrder, AProgramThatHasWaitedTooLongIsRefusedForLackOfAQuorum) {
  const int64_t deadline_us = ring_.world.now_us() + 1'000'000;
  ring_.world.network().KeepOrder();
  ring_.world.network().Clog(next_home_, home_, deadline_us - 10'000);
  ProgramOperation program = MakeProgram(key_, {"incr", key_.bytes});
  program.r = 3;
  ring_.Begin(home_, {0, std::move(program)});
  ring_.world.RunUntil(deadline_us - 15'000);
  ring_.world.Pause(home_, deadline_us + 5'000);
  EXPECT_EQ(Replies(), Texts{"refused"});
  EXPECT_EQ(ring_.world.node(home_).status().counters().programs_too_late, 1U);
}

}  // namespace
}  // namespace cartwheel::sim
