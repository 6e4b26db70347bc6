// The home of a slot dies in the middle of a program, at one chosen moment after the other.
// votes_test.cc has the same for rounds on which peers vote.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/releases.h"
#include "tests/simulation/situations/home_and_witnesses.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// At level 4 no peer votes, so the home confirms its keys and stores its writes first.
class DyingHome : public HomeAndWitnesses {
 protected:
  explicit DyingHome(const ClusterSettings& settings = {}, bool at_least_once = false)
      : HomeAndWitnesses({.nodes = 3,
                          .spares = 1,
                          .settings = settings,
                          .release = kLastRelease,
                          .at_least_once = at_least_once,
                          .programs = {}}) {}
};

class DyingHomeThatReadsAlone : public DyingHome {
 protected:
  DyingHomeThatReadsAlone() : DyingHome({.r = 1}) {}
};

class DyingHomeAtLeastOnce : public DyingHome {
 protected:
  DyingHomeAtLeastOnce() : DyingHome({}, true) {}

  uint64_t repeated() { return ring_.world.node(asked_).status().counters().programs_repeated; }
};

// The stand-in is far, so the other replica answers the home first.
TEST_F(DyingHome, ReturnsAndSeesThePopThatOnlyItsStandInHas) {
  const int stand_in = 3 - home_ - asked_;
  ring_.world.set_anti_entropy(false);
  ring_.world.network().SetDistance(home_, stand_in, 25 * kMs);
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  KillHome();
  ring_.Run(3000);
  Lose(WritesRequest::kType);
  ring_.Begin(stand_in, {0, MakeProgram(key_, {"lpop", "key"})});
  ring_.Run(15);
  Lose(0);
  ring_.world.Start(home_);
  ring_.Run(400);
  ASSERT_TRUE(ring_.Take().empty()) << "the stand-in has yet to repeat its write";
  EXPECT_EQ(Ask({"lpop", "key"}), "a b");
}

// The second move empties the list. Its delta would end the first element, too, which no replica
// has in the other list.
TEST_F(DyingHome, ALaterBatchSpreadsNoHalfOfAMove) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  Lose(WritesRequest::kType);
  Begin({"rpoplpush", "key", "busy"});
  Lose(0);
  Begin({"rpoplpush", "key", "busy"});
  KillHome(Loss::kAll);
  Answers();
  EXPECT_EQ(std::stoi(Ask({"llen", "key"})) + std::stoi(Ask({"llen", "busy"})), 2);
}

TEST_F(DyingHome, AReceiptBringsThePoppedElement) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b", "c"}), "3");
  Lose(ProgramResponse::kType);
  Begin({"blpop", "key", "0"});
  Begin({"lpop", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "a b");
  EXPECT_EQ(Ask({"llen", "key"}), "1");
}

TEST_F(DyingHome, ProgramsThatNeverBeganRunAtTheNextHomeInTheirOrder) {
  Lose(ConfirmRequest::kType);
  Begin({"incr", "key"});
  Begin({"incr", "key"});
  KillHome();
  ring_.Run(4);
  Begin({"incr", "key"});
  EXPECT_EQ(Answers(), "1 2 3");
}

TEST_F(DyingHome, AProgramThatOnlyTheHomeHasStoredDoesNotRunTwice) {
  Lose(WritesRequest::kType);
  Begin({"incr", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "unknown");
  ring_.world.Start(home_);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"get", "key"}), "1");
}

TEST_F(DyingHomeAtLeastOnce, ProgramsThatMayHaveRunGoToTheNextHomeInTheirOrder) {
  Lose(ConfirmResponse::kType);
  Begin({"rpush", "key", "a"});
  Begin({"rpush", "key", "b"});
  KillHome();
  EXPECT_EQ(Answers(), "1 2");
  EXPECT_EQ(repeated(), 1);  // no witness has heard of the second
  ring_.world.Start(home_);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"llen", "key"}), "2");
  EXPECT_EQ(Ask({"lpop", "key"}), "a");
}

TEST_F(DyingHomeAtLeastOnce, AProgramThatOnlyTheHomeHasStoredCountsTwiceAfterItsReturn) {
  Lose(WritesRequest::kType);
  Begin({"incr", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "1");
  ring_.world.Start(home_);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"get", "key"}), "2");
}

TEST_F(DyingHomeAtLeastOnce, ASilentHomeCountsAsLost) {
  Lose(ConfirmResponse::kType);
  Begin({"incr", "key"});
  ring_.world.Pause(home_, ring_.world.now_us() + 5000 * kMs);
  Lose(0);
  EXPECT_EQ(Answers(), "1");
  EXPECT_EQ(repeated(), 1);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"incr", "key"}), "2");
}

// A second pop would take the next element, and nobody would get the first.
TEST_F(DyingHomeAtLeastOnce, OneReceiptIsEnough) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  ring_.world.network().Swallow(home_, asked_, true);
  Begin({"lpop", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "a");
  EXPECT_EQ(repeated(), 0);
  EXPECT_EQ(Ask({"lpop", "key"}), "b");
}

TEST_F(DyingHomeAtLeastOnce, AProgramWithReceiptsIsNotRepeated) {
  Lose(ProgramResponse::kType);
  Begin({"incr", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "1");
  EXPECT_EQ(repeated(), 0);
}

// A long reply without a write has no receipt. Another run would see the later write.
TEST_F(DyingHomeAtLeastOnce, AProgramBeforeAStoredOneIsNotRepeated) {
  ASSERT_EQ(Ask({"rpush", "key", std::string(1000, 'x')}), "1");
  Lose(ProgramResponse::kType);
  Begin({"eval", "return redis.call('lindex', KEYS[1], 0)", "1", "key"});
  Begin({"lpush", "key", "later"});
  KillHome();
  EXPECT_EQ(Answers(), "unknown 2");
}

TEST_F(DyingHome, CallsThatOnlyReadGoToTheNextHome) {
  ASSERT_EQ(Ask({"mset", "key", "a", "other", "b"}), "OK");
  const std::string get = "return redis.call('get', KEYS[1])";
  const std::string declared = "#!lua flags=no-writes\n" + get;
  Lose(ProgramResponse::kType);
  Begin({"mget", "key", "other"});
  Begin({"eval_ro", get, "1", "key"});
  Begin({"eval", declared, "1", "other"});
  ring_.Begin(asked_, {0, MakeTransaction(key_, {{"exists", "key"}, {"get", "key"}})});
  ring_.Run(15);
  KillHome();
  EXPECT_EQ(Answers(), "b a b a");
}

TEST_F(DyingHome, CallsThatMayWriteDoNot) {
  Lose(ConfirmResponse::kType);
  Begin({"eval", "#!lua\nreturn 1", "1", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "unknown");
}

TEST_F(DyingHome, ATransactionWithOneWriteIsNoRead) {
  Lose(ConfirmResponse::kType);
  ring_.Begin(asked_, {0, MakeTransaction(key_, {{"get", "key"}, {"incr", "key"}})});
  ring_.Run(15);
  KillHome();
  EXPECT_EQ(Answers(), "unknown");
}

TEST_F(DyingHome, AReadIsRepeatedBeforeAnotherClientsStoredWrite) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  Lose(ProgramResponse::kType);
  Begin({"mget", "key"});
  Begin({"incr", "other"});
  KillHome();
  EXPECT_EQ(Answers(), "a 1");
}

// No link breaks. The write waits for the home until its deadline, which is after the read's.
TEST_F(DyingHome, AReadDoesNotWaitForAWriteThatASilentHomeHas) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  Lose(ProgramResponse::kType);
  Begin({"mget", "key"});
  Lose(ConfirmResponse::kType);
  Begin({"incr", "other"});
  ring_.world.Pause(home_, ring_.world.now_us() + 5000 * kMs);
  Lose(0);
  EXPECT_EQ(Answers(), "a unknown");
  EXPECT_EQ(Ask({"mget", "key"}), "a");
}

TEST_F(DyingHome, ABlockingReadOutlivesASilentHome) {
  ASSERT_EQ(Ask({"xadd", "key", "1-1", "field", "a"}), "1-1");
  Lose(ProgramResponse::kType);
  ring_.Begin(asked_, {0, MakeProgram(key_, {"xread", "block", "0", "streams", "key", "0"}, true)});
  ring_.Run(15);
  ring_.world.Pause(home_, ring_.world.now_us() + 5000 * kMs);
  Lose(0);
  EXPECT_EQ(Answers(), "a");
}

TEST_F(DyingHome, AReadGoesAroundALinkThatLosesItsAnswer) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  Lose(ProgramResponse::kType);
  Begin({"mget", "key"});
  ring_.world.network().Swallow(home_, asked_, true);
  Lose(0);
  EXPECT_EQ(Answers(), "a");
}

// The witnesses cannot deny anything here.
TEST_F(DyingHomeThatReadsAlone, ReadsGoToTheNextHome) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  Lose(ProgramResponse::kType);
  Begin({"mget", "key"});
  KillHome();
  Begin({"mget", "key"});
  EXPECT_EQ(Answers(), "a a");
}

TEST_F(DyingHome, AWaitingClientTakesTheElementThatOnlyTheHomeHasPopped) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  Lose(WritesRequest::kType);
  Begin({"blpop", "key", "0"});
  KillHome();
  EXPECT_EQ(Answers(), "a");
  ring_.world.Start(home_);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"lpop", "key"}), "b");
}

// The home goes on soon enough to take the program for punctual. Only the witnesses stop it.
TEST_F(DyingHome, AHomeThatStoodStillDoesNotRunADeniedProgram) {
  ring_.world.Pause(home_, ring_.world.now_us() + 700 * kMs);
  EXPECT_EQ(Ask({"incr", "key"}), "1");
  EXPECT_EQ(ring_.world.node(asked_).status().counters().programs_recovered, 1);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"get", "key"}), "1");
}

TEST_F(DyingHome, AWitnessThatHasRestartedDeniesNothing) {
  const int witness = 3 - home_ - asked_;
  Lose(WritesRequest::kType);
  Begin({"incr", "key"});
  ring_.world.Crash(witness, Loss::kNothing);
  ring_.world.Start(witness);
  ring_.Run(300);
  KillHome();
  EXPECT_EQ(Answers(), "unknown");
}

TEST_F(DyingHome, ANodeThatWasCutOffPutsTheElementBack) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  const auto hear_nothing = [this](bool on) {
    for (const int from : {home_, 3 - home_ - asked_})
      ring_.world.network().Swallow(from, asked_, on);
  };
  hear_nothing(true);
  EXPECT_EQ(Ask({"blpop", "key", "0"}), "unknown");
  hear_nothing(false);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"lpop", "key"}), "a");
  EXPECT_EQ(Ask({"llen", "key"}), "1");
}

// With R = 1, the node that is cut off from the home confirms nothing. Its copy missed the pop.
TEST_F(DyingHomeThatReadsAlone, AMemberGoesBackThroughACopyThatStillHasIt) {
  ASSERT_EQ(Ask({"zadd", "key", "1", "a"}), "1");
  const int witness = std::exchange(asked_, 3 - home_ - asked_);
  for (const int from : {home_, witness}) ring_.world.network().Swallow(from, asked_, true);
  EXPECT_EQ(Ask({"bzpopmin", "key", "0"}), "unknown");
  ring_.Run(5000);
  ring_.world.network().Swallow(witness, asked_, false);
  ring_.Run(5000);
  ring_.world.network().Swallow(home_, asked_, false);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"zcard", "key"}), "1");
}

TEST_F(DyingHome, AHomeWithoutAQuorumPutsTheElementBack) {
  asked_ = home_;
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  Lose(WritesRequest::kType);
  EXPECT_EQ(Ask({"blpop", "key", "0"}), "unknown");
  ring_.Run(5000);  // the push has no quorum either
  Lose(0);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"lpop", "key"}), "a");
  EXPECT_EQ(Ask({"llen", "key"}), "1");
}

// The parameter is the coordinator's place among the replicas: 0 is the home.
class DyingCoordinator : public DyingHome, public testing::WithParamInterface<int> {
 protected:
  void SetUp() override {
    other_ = 3 - home_ - asked_;
    if (GetParam() == 0) asked_ = home_;
    coordinator_ = asked_;
    ASSERT_EQ(Ask({"rpush", "key", "a", "b", "c"}), "3");
  }
  // Two clients pop. The coordinator does not learn that their pops are stored.
  void PopUnheard() {
    Lose(asked_ == home_ ? MergeResponse::kType : ProgramResponse::kType);
    Begin({"blpop", "key", "0"});
    Begin({"blpop", "key", "0"});
  }
  void Kill() {
    ring_.world.Crash(coordinator_, Loss::kNothing);
    Lose(0);
  }
  std::string ListAfter(int64_t ms) {
    ring_.Run(ms);
    ring_.Take();
    const Answer answer = ring_.Ask(other_, {0, MakeProgram(key_, {"lrange", "key", "0", "-1"})});
    std::string list;
    for (const std::string& text : TextsOf(std::get<ProgramAnswer>(answer.result).outcome.reply))
      list += text;
    return list;
  }

  int coordinator_ = 0;
  int other_ = 0;
};
INSTANTIATE_TEST_SUITE_P(HomeOrNot, DyingCoordinator, testing::Values(0, 2));

TEST_P(DyingCoordinator, ItsPopsGoBackOnceAndInOrder) {
  PopUnheard();
  Kill();
  EXPECT_EQ(ListAfter(1000), "c");
  EXPECT_EQ(ListAfter(5000), "abc");
}

TEST_P(DyingCoordinator, ItsPopsGoBackWhenItStartsAgain) {
  PopUnheard();
  Kill();
  ring_.world.Start(coordinator_);
  EXPECT_EQ(ListAfter(1000), "abc");
  EXPECT_EQ(ListAfter(10'000), "abc");
}

TEST_P(DyingCoordinator, AnsweredPopsStayAway) {
  Begin({"blpop", "key", "0"});
  ring_.Run(15);
  Kill();
  EXPECT_EQ(ListAfter(10'000), "bc");
}

TEST_P(DyingCoordinator, AnsweredPopsStayAwayIfItLivesOnAfterALostFrame) {
  Lose(PopsSettled::kType);
  EXPECT_EQ(Ask({"blpop", "key", "0"}), "a");
  ring_.Run(3000);
  Kill();
  EXPECT_EQ(ListAfter(10'000), "bc");
}

TEST_P(DyingCoordinator, AnsweredPopsStayAwayIfOnlyTheKeeperCannotHearIt) {
  Lose(PopsSettled::kType);
  Begin({"blpop", "key", "0"});
  const int keeper = coordinator_ == home_ ? other_ : home_;
  ring_.world.network().Swallow(coordinator_, keeper, true);
  ring_.Run(8000);
  ring_.world.network().Swallow(coordinator_, keeper, false);
  EXPECT_EQ(ListAfter(10'000), "bc");
}

// The new node has denied nothing, and only its answers reach the home.
TEST_F(DyingHome, ANodeThatJoinsConfirmsNoDeniedProgram) {
  const int witness = 3 - home_ - asked_;
  for (const int node : {witness, asked_}) ring_.world.network().Swallow(home_, node, true);
  Begin({"incr", "key"});
  ring_.Run(530);
  ASSERT_EQ(ring_.world.node(asked_).status().counters().programs_recovered, 1);
  ring_.world.Start(3);
  Answers();
  for (const int node : {witness, asked_}) ring_.world.network().Swallow(home_, node, false);
  ring_.Run(20'000);
  EXPECT_NE(Ask({"get", "key"}), "2");
}

}  // namespace
}  // namespace cartwheel::sim
