// Rounds on which peers vote, with a fault at one chosen moment after the other.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "storage/shown.h"
#include "tests/simulation/situations/voted_rounds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

TEST_F(VotedRounds, AnIncrSendsOneRequestToEachPeer) {
  std::map<uint8_t, int> sent;
  ring_.world.set_tamper([&](Delivery* delivery) { ++sent[delivery->frame[delivery->TypeAt()]]; });
  EXPECT_EQ(AskAt(home_, {"incr", "key"}), "1");
  ring_.Run(20);
  ring_.world.set_tamper({});
  EXPECT_EQ(sent[VoteRequest::kType], 2);
  EXPECT_EQ(sent[ConfirmRequest::kType] + sent[WritesRequest::kType], 0);
}

TEST_F(VotedRounds, AContextStillReplacesItsValueAfterADoubtedRound) {
  const auto put = [this](const CausalContext& context, const std::string& bytes) {
    const Answer answer =
        ring_.Ask(home_, {0, PutOperation{.key = key_, .context = context, .bytes = bytes}});
    return std::get<PutAnswer>(answer.result).context;
  };
  const CausalContext first = put({}, "first");
  ring_.Run(100);
  PutAtOnly(asked_, "other");
  ring_.world.network().Clog(second(), home_, ring_.world.now_us() + 200 * kMs);
  ring_.Ask(home_,
            {0, MakeTransaction(key_, {{"exists", "other"}, {"dyn.put", "key", "", "beside"}})});
  ring_.Run(1000);
  put(first, "second");
  const Answer read = ring_.Ask(home_, {0, ReadOperation{key_}});
  EXPECT_EQ(CountVersions(std::get<ReadAnswer>(read.result).object), 2U);
}

class LongVotedRounds : public HomeAndWitnesses {
 protected:
  LongVotedRounds() : HomeAndWitnesses({.nodes = 3, .settings = {}, .programs = kSmallSlices}) {
    ring_.Run(5000);
  }
};

TEST_F(LongVotedRounds, ConfirmTheirKeysOnlyOnce) {
  std::map<uint8_t, int> sent;
  ring_.world.set_tamper([&](Delivery* delivery) { ++sent[delivery->frame[delivery->TypeAt()]]; });
  Words push = {"rpush", "key"};
  push.resize(502, "element");
  EXPECT_EQ(Ask(push), "500");
  ring_.world.set_tamper({});
  EXPECT_EQ(sent[ConfirmRequest::kType], 2);  // one to each peer
  EXPECT_EQ(sent[VoteRequest::kType], 2);
}

TEST_F(VotedRounds, AHomeThatDiesBeforeAnyVoteLeavesNothing) {
  Lose(VoteRequest::kType);
  Begin({"incr", "key"});
  Begin({"incr", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "1 2");
  StartHome();
  EXPECT_EQ(Ask({"get", "key"}), "2");
}

TEST_F(VotedRounds, AHomeThatDiesBeforeItHearsAYesHasWon) {
  Lose(VoteResponse::kType);
  Begin({"incr", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "1");
  StartHome();
  EXPECT_EQ(Ask({"incr", "key"}), "2");
}

TEST_F(VotedRounds, TheOnlyVoterHandsTheRoundOn) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  ring_.world.network().Swallow(home_, asked_, true);
  Begin({"lpop", "key"});
  KillHome();
  EXPECT_EQ(Answers(), "a");
  ring_.world.network().Swallow(home_, asked_, false);
  ring_.world.Crash(second(), Loss::kAll);
  StartHome();
  EXPECT_EQ(AskAt(asked_, {"lrange", "key", "0", "-1"}), "b");
}

TEST_F(VotedRounds, AHomeThatHangsIsReplacedAfterItsPatience) {
  ring_.world.Pause(home_, ring_.world.now_us() + 2000 * kMs);
  const int64_t began_us = ring_.world.now_us();
  EXPECT_EQ(AskAt(asked_, {"incr", "key"}), "1");
  EXPECT_LT(ring_.world.now_us() - began_us, 150 * kMs);
  ring_.Run(10'000);
  EXPECT_EQ(AskAt(home_, {"get", "key"}), "1");
}

TEST_F(VotedRounds, AHomeThatIsCutOffGrantsNoSecondLock) {
  Clog(home_, asked_, 800);
  Clog(home_, second(), 800);
  ring_.Begin(home_, {0, MakeProgram(key_, {"set", "key", "home", "NX"})});
  EXPECT_EQ(AskAt(asked_, {"set", "key", "other", "NX"}), "OK");
  EXPECT_NE(Answers(), "OK");
  ring_.Run(10'000);
  const Answer read = ring_.Ask(home_, {0, ReadOperation{.key = key_, .r = 3}});
  const auto& siblings = std::get<ReadAnswer>(read.result).object.siblings;
  ASSERT_EQ(siblings.size(), 1U);
  EXPECT_EQ(siblings[0].bytes.view(), "other");
}

TEST_F(VotedRounds, PopsGoBackIfTheirHomeAndCoordinatorDiesDuringTheVote) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  Lose(VoteResponse::kType);
  ring_.Begin(home_, {0, MakeProgram(key_, {"blpop", "key", "0"}, true)});
  ring_.Run(15);
  KillHome();
  ring_.Run(10'000);
  EXPECT_EQ(AskAt(asked_, {"lrange", "key", "0", "-1"}), "a b");
}

TEST_F(VotedRounds, APeerJudgesARepeatedRequestOnce) {
  int verdicts = 0;
  ring_.world.network().weather().duplicate_ppm = 1'000'000;
  ring_.world.set_tamper(
      [&](Delivery* delivery) { verdicts += delivery->Is(VoteResponse::kType); });
  EXPECT_EQ(AskAt(home_, {"incr", "key"}), "1");
  ring_.Run(500);
  ring_.world.set_tamper({});
  EXPECT_LE(verdicts, 4);  // the links repeat those, too
}

TEST_F(VotedRounds, AValueThatOnlyTheHomeHasOutlivesItOnceItIsRead) {
  PutAtOnly(home_, "key");
  EXPECT_EQ(AskAt(home_, {"get", "key"}), "1");
  KillHome(Loss::kAll);
  EXPECT_EQ(AskAt(asked_, {"get", "key"}), "1");
}

TEST_F(VotedRounds, APeerChecksTheKeysThatARoundOnlyReads) {
  ring_.world.set_anti_entropy(false);
  ring_.world.set_tamper([this](Delivery* delivery) {
    if (delivery->to == home_) delivery->Lose();
  });
  ring_.Ask(asked_,
            {0, PutOperation{.key = {1, "other"}, .context = CausalContext(), .bytes = "1"}});
  ring_.Run(5);
  ring_.world.set_tamper({});
  EXPECT_EQ(AskAt(home_, {"copy", "other", "key"}), "1");
}

TEST_F(VotedRounds, AHomeThatGivesAVoteUpUsesItsDotsNoMore) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  ring_.world.set_anti_entropy(false);
  ring_.world.set_tamper([](Delivery* delivery) {
    if (delivery->Is(VoteResponse::kType) || delivery->Is(ConfirmResponse::kType)) delivery->Lose();
  });
  ASSERT_EQ(AskAt(home_, {"append", "key", "b"}), "no quorum");
  Lose(0);
  ring_.Run(200);
  ring_.Ask(home_, {0, PutOperation{.key = key_, .context = {}, .bytes = "c"}});
  ring_.Run(200);
  for (int node = 0; node < 3; ++node) {
    const Answer read = ring_.Ask(node, {0, ReadOperation{.key = key_, .r = 1}});
    const auto& siblings = std::get<ReadAnswer>(read.result).object.siblings;
    ASSERT_EQ(siblings.size(), 1U);
    EXPECT_EQ(siblings[0].bytes.view(), "c");
  }
}

// The home has missed a lock that both peers had. One has lost it, and the other is slower.
TEST_F(VotedRounds, APeerThatHasLostWritesOutvotesNobody) {
  ring_.world.set_anti_entropy(false);
  ring_.world.set_tamper([this](Delivery* delivery) {
    if (delivery->to == home_) delivery->Lose();
  });
  ring_.Ask(asked_, {0, PutOperation{.key = key_, .context = CausalContext(), .bytes = "1"}});
  ring_.world.Crash(asked_, Loss::kLog);
  ring_.Run(5);
  ring_.world.set_tamper({});
  ring_.world.network().SetDistance(home_, second(), 4 * kMs);
  ring_.world.Start(asked_);
  ring_.Run(3000);
  EXPECT_EQ(AskAt(home_, {"set", "key", "2", "NX"}), "(nil)");
}

TEST_F(VotedRounds, AVoidedProgramGoesAgainIfItsHomeDies) {
  ASSERT_EQ(Ask({"set", "key", "a"}), "OK");
  PutAtOnly(asked_, "other");
  ring_.world.network().Clog(second(), home_, ring_.world.now_us() + 400 * kMs);
  ring_.world.set_tamper([this](Delivery* delivery) {
    if (delivery->from == home_ && delivery->Is(ProgramResponse::kType)) delivery->Lose();
  });
  ring_.Begin(asked_, {0, MakeTransaction(key_, {{"exists", "other"}, {"append", "key", "b"}})});
  for (int ms = 0; ms < 300 && ring_.world.node(home_).status().counters().rounds_voided == 0; ++ms)
    ring_.Run(1);
  ASSERT_EQ(ring_.world.node(home_).status().counters().rounds_voided, 1U);
  ring_.world.Crash(home_, Loss::kNothing);
  EXPECT_EQ(Answers(), "2");
}

TEST_F(VotedRounds, AHomeIsNoCopyOfASetWhileItHoldsTheKey) {
  ring_.world.set_tamper([this](Delivery* delivery) {
    if (delivery->Is(VoteRequest::kType) || delivery->to == second()) delivery->Lose();
  });
  ring_.Begin(home_, {0, MakeProgram(key_, {"incr", "key"})});
  ring_.Run(2);
  ring_.Begin(asked_, {0, PutOperation{.key = key_, .context = CausalContext(), .bytes = "5"}});
  ring_.Run(15);
  EXPECT_TRUE(ring_.Take().empty());
}

// Only the slower peer has the lock that the home was about to grant.
TEST_F(VotedRounds, AHomeThatHasJustStartedHearsBothPeers) {
  ring_.world.set_anti_entropy(false);
  ring_.world.set_tamper([this](Delivery* delivery) {
    if (delivery->to != second()) delivery->Lose();
  });
  ring_.Begin(home_, {0, MakeProgram(key_, {"set", "key", "1", "NX"})});
  ring_.Run(5);
  KillHome();
  ring_.world.network().SetDistance(home_, second(), 4 * kMs);
  ring_.world.Start(home_);
  ring_.Run(600);
  EXPECT_EQ(AskAt(home_, {"set", "key", "2", "NX"}), "(nil)");
}

// Two SETs have missed each other, and no second version comes.
class YoungSiblings : public VotedRounds {
 protected:
  void SetBoth(uint8_t peers) {
    ring_.world.set_anti_entropy(false);
    ring_.world.set_tamper([=, this](Delivery* delivery) {
      const bool is_write = delivery->Is(MergeRequest::kType) || delivery->Is(MintRequest::kType);
      if (is_write && (peers == 1 || delivery->from == home_ || delivery->to == home_))
        delivery->Lose();
    });
    ring_.Ask(second(), {0, PutOperation{.key = key_, .context = {}, .bytes = "b", .w = peers}});
    ring_.Run(10'000);  // the home is back on duty
    ring_.Ask(home_, {0, PutOperation{.key = key_, .context = {}, .bytes = "a", .w = 1}});
  }
};

TEST_F(YoungSiblings, DelayARound) {
  SetBoth(2);
  ring_.Begin(home_, {0, MakeProgram(key_, {"append", "key", "c"})});
  ring_.Run(150);
  EXPECT_TRUE(ring_.Take().empty());
  EXPECT_EQ(Answers(), "2");
}

TEST_F(YoungSiblings, DelayAVoid) {
  SetBoth(1);
  ring_.world.network().Clog(asked_, home_, ring_.world.now_us() + 1000 * kMs);
  ring_.Begin(home_, {0, MakeProgram(key_, {"append", "key", "c"})});
  ring_.Run(150);
  EXPECT_EQ(ring_.world.node(home_).status().counters().rounds_voided, 0U);
  const std::string answer = Answers();
  EXPECT_EQ(ring_.world.node(home_).status().counters().rounds_voided, 1U) << answer;
}

// A stream of DYN.PUTs reaches the home last.
class StreamOfPuts : public VotedRounds {
 protected:
  bool Serves(ProgramOperation program) {
    for (const int peer : {asked_, second()})
      ring_.world.network().SetDistance(home_, peer, 4 * kMs);
    CausalContext context;
    const auto put_for = [&](int64_t ms) {
      for (const int64_t end_us = ring_.world.now_us() + ms * kMs; ring_.world.now_us() < end_us;) {
        const Answer put =
            ring_.Ask(asked_, {0, PutOperation{.key = key_, .context = context, .bytes = "1"}});
        context = std::get<PutAnswer>(put.result).context;
      }
    };
    put_for(40);
    const uint64_t id = ring_.Begin(home_, {0, std::move(program)});
    put_for(400);
    const auto answers = ring_.Take();
    return answers.contains(id) && std::holds_alternative<ProgramAnswer>(answers.at(id).result);
  }
};

TEST_F(StreamOfPuts, StarvesNoProgram) {
  EXPECT_TRUE(Serves(MakeProgram(key_, {"getdel", "key"})));
}

TEST_F(StreamOfPuts, StarvesNoTransaction) {
  EXPECT_TRUE(Serves(MakeAcross(key_.db, {{"getdel", "key"}})));
}

// Only one judge hears the coordinator's "commit". The other is the first to answer the homes.
class DividedJudges : public VotedRounds, public testing::WithParamInterface<int> {
 protected:
  DividedJudges() : VotedRounds(5) {}
};
INSTANTIATE_TEST_SUITE_P(Coordinators, DividedJudges, testing::Range(0, 5));

TEST_P(DividedJudges, CommitAllShares) {
  const int coordinator = GetParam();
  std::vector<std::vector<std::string>> commands;
  commands.reserve(12);
  for (int key = 0; key < 12; ++key) commands.push_back({"incr", std::to_string(key)});
  int judge = -1;
  ring_.world.set_tamper([&](Delivery* delivery) {
    const bool is_word = delivery->Is(TransactionWord::kType);
    if (judge < 0 && is_word) {
      judge = delivery->to;
      for (int node = 0; node < 5; ++node) ring_.world.network().SetDistance(judge, node, 3 * kMs);
    } else if (judge >= 0 &&
               (delivery->from == coordinator || delivery->to == coordinator ||
                (delivery->from == judge && (is_word || delivery->Is(MergeResponse::kType))))) {
      delivery->Lose();
    }
  });
  ring_.Begin(coordinator, {0, MakeAcross(0, commands)});
  ring_.Run(20);
  ring_.world.Crash(coordinator, Loss::kNothing);
  ring_.Run(3000);
  Lose(0);
  for (const auto& words : commands) EXPECT_EQ(ring_.Get((coordinator + 1) % 5, words[1]), "1");
}

struct Doubted {
  std::vector<std::string_view> first, doubted, read;
  std::string_view result;
};

class VoidedRounds : public VotedRounds, public testing::WithParamInterface<Doubted> {};
INSTANTIATE_TEST_SUITE_P(
    Types, VoidedRounds,
    testing::Values(Doubted{{"set", "key", "a"}, {"append", "key", "b"}, {"get", "key"}, "ab"},
                    Doubted{{"incr", "key"}, {"incr", "key"}, {"get", "key"}, "2"},
                    Doubted{{"hincrby", "key", "n", "5"},
                            {"hincrby", "key", "n", "2"},
                            {"hget", "key", "n"},
                            "7"},
                    Doubted{{"rpush", "key", "a", "b", "c"},
                            {"lpop", "key"},
                            {"lrange", "key", "0", "-1"},
                            "b c"}));

// One peer has a write of `other` that the home lacks, and refuses. The second peer stores the
// round, but its yes comes late. The command must take effect once.
TEST_P(VoidedRounds, LeaveNoTraceAtTheSilentPeer) {
  const Doubted& c = GetParam();
  AskAt(home_, c.first);
  ring_.Run(100);
  PutAtOnly(asked_, "other");
  ring_.world.network().Clog(second(), home_, ring_.world.now_us() + 400 * kMs);
  const std::vector<std::string> doubted(c.doubted.begin(), c.doubted.end());
  ring_.Ask(home_, {0, MakeTransaction(key_, {{"exists", "other"}, doubted})});
  EXPECT_EQ(ring_.world.node(home_).status().counters().rounds_voided, 1U);
  ring_.world.set_anti_entropy(true);
  ring_.Run(60'000);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(AskAt(node, c.read), c.result);
}

// The SET is stored only at the home, which then stays away.
class LateSets : public VotedRounds {
 protected:
  void SetAtHomeAlone() {
    ring_.world.set_tamper([this](Delivery* delivery) {
      if (delivery->from == home_) delivery->Lose();
    });
    ring_.Begin(home_, {0, PutOperation{.key = key_, .context = {}, .bytes = "100"}});
    ring_.Run(5);
    KillHome();
    ring_.Take();
  }
};

TEST_F(LateSets, ChangeNoCounterThatWentOnWithoutThem) {
  ASSERT_EQ(Ask({"set", "key", "5"}), "OK");
  SetAtHomeAlone();
  ASSERT_EQ(AskAt(asked_, {"incrby", "key", "2"}), "7");
  StartHome();
  EXPECT_EQ(AskAt(home_, {"get", "key"}), "7");
  EXPECT_EQ(AskAt(home_, {"incr", "key"}), "8");
  ring_.Run(60'000);
  for (int node = 0; node < 3; ++node) EXPECT_EQ(AskAt(node, {"get", "key"}), "8");
}

TEST_F(LateSets, ChangeNoCounterThatBeganWithoutThem) {
  SetAtHomeAlone();
  ASSERT_EQ(AskAt(asked_, {"incr", "key"}), "1");
  StartHome();
  EXPECT_EQ(AskAt(home_, {"incr", "key"}), "2");
}

TEST_F(LateSets, ReplaceTheIncrementsBeforeThem) {
  Clog(home_, asked_, 5000);
  Clog(home_, second(), 5000);
  ASSERT_EQ(AskAt(asked_, {"incr", "key"}), "1");
  SetAtHomeAlone();
  StartHome();
  EXPECT_EQ(AskAt(home_, {"incr", "key"}), "101");
}

class VotesInARingOfFive : public VotedRounds {
 protected:
  VotesInARingOfFive() : VotedRounds(5) {}

  // One peer refuses, and the other answers late. Beside fallbacks a stream has no void.
  void AddToStreamInDoubt(bool both_refuse) {
    const uint16_t slot = PositionOf(key_.db, key_.bytes, ring_.world.keys()).slot;
    const int silent = ring_.world.IndexOf(ring_.world.node(0).cluster().ring().Replicas(slot)[1]);
    ASSERT_EQ(AskAt(home_, {"xadd", "key", "1-0", "f", "v"}), "1-0");
    ring_.Run(100);
    PutAtOnly(asked_, "other");
    if (both_refuse) PutAtOnly(silent, "other");
    ring_.world.network().Clog(silent, home_, ring_.world.now_us() + 200 * kMs);
    const Answer answer = ring_.Ask(
        home_, {0, MakeTransaction(key_, {{"exists", "other"}, {"xadd", "key", "2-0", "f", "v"}})});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
    EXPECT_EQ(AskAt(home_, {"xlen", "key"}), "2");
  }
};

TEST_F(VotesInARingOfFive, ARoundThatCannotBeVoidedWaitsForALateYes) { AddToStreamInDoubt(false); }

TEST_F(VotesInARingOfFive, ARoundThatCannotBeVoidedRunsAgainAfterALateRefusal) {
  AddToStreamInDoubt(true);
}

// Its coordinator has the minter's copy and its own hint, and takes all other nodes for down.
TEST_F(VotesInARingOfFive, ASetOfANodeThatIsCutOffIsNotAddedToLaterIncrements) {
  const uint16_t slot = PositionOf(key_.db, key_.bytes, ring_.world.keys()).slot;
  const int far = ring_.world.IndexOf(ring_.world.node(0).cluster().ring().PreferenceList(slot)[3]);
  ring_.world.set_tamper([&](Delivery* delivery) {
    for (int node = 0; node < 5 && delivery->Is(MintResponse::kType); ++node) {
      if (node != far) Clog(far, node, 800);
    }
  });
  ring_.Begin(far, {0, PutOperation{.key = key_, .context = {}, .bytes = "100"}});
  ring_.Run(20);
  ring_.world.set_tamper({});
  ASSERT_EQ(AskAt(home_, {"set", "key", "5"}), "OK");
  ASSERT_EQ(AskAt(home_, {"incrby", "key", "2"}), "7");
  ring_.Run(30'000);
  const std::string value = AskAt(home_, {"get", "key"});
  EXPECT_TRUE(value == "7" || value == "100") << value;
}

TEST_F(VotesInARingOfFive, BothSidesOfASplitTakeWritesAndOnlyOneDecides) {
  const auto list = ring_.world.node(0).cluster().ring().PreferenceList(
      PositionOf(key_.db, key_.bytes, ring_.world.keys()).slot);
  const std::vector<int> few = {home_, ring_.world.IndexOf(list[3])};
  for (const int one : few) {
    for (int other = 0; other < 5; ++other) {
      if (std::ranges::count(few, other) == 0) Clog(one, other, 20'000);
    }
  }
  ring_.Run(5000);
  for (const int node : {home_, asked_}) {
    const Answer put =
        ring_.Ask(node, {0, PutOperation{.key = {1, "v"}, .context = {}, .bytes = "v"}});
    EXPECT_TRUE(std::holds_alternative<PutAnswer>(put.result));
    EXPECT_EQ(AskAt(node, {"incr", "count"}), "1");
  }
  EXPECT_EQ(AskAt(home_, {"set", "key", "few", "NX"}), "no quorum");
  EXPECT_EQ(AskAt(home_, {"append", "key", "few"}), "no quorum");
  EXPECT_EQ(AskAt(asked_, {"set", "key", "most", "NX"}), "OK");
  const Answer reset =
      ring_.Ask(home_, {0, PutOperation{.key = {1, "visits"}, .context = {}, .bytes = "100"}});
  EXPECT_TRUE(std::holds_alternative<PutAnswer>(reset.result));
  EXPECT_EQ(AskAt(asked_, {"incrby", "visits", "2"}), "2");
  ring_.Run(60'000);
  EXPECT_EQ(AskAt(home_, {"mget", "key", "count", "visits"}), "most 2 102");
}

}  // namespace
}  // namespace cartwheel::sim
