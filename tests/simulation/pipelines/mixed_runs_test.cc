// A connection pipelines reads, writes and scripts, and something happens to their home.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/releases.h"
#include "tests/simulation/pipelines/sent_pipeline.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class MixedRuns : public testing::Test {
 protected:
  using Commands = std::vector<std::vector<std::string_view>>;
  static constexpr uint32_t kDb = 1;  // it stays together
  static constexpr std::string_view kAppendLate = "return redis.call('append', 'late', 'x')";

  static WorldOptions Three() {
    WorldOptions options;
    options.nodes = 3;
    options.anti_entropy = false;
    return options;
  }
  explicit MixedRuns(const WorldOptions& options = Three()) : ring_(options) {
    const auto nodes =
        ring_.world.node(0).cluster().ring().Replicas(ring_.world.keys().SlotOf(kDb, "key"));
    home_ = ring_.world.IndexOf(nodes[0]);
    second_ = ring_.world.IndexOf(nodes[1]);
    asked_ = 3 - home_ - second_;
    ring_.world.set_tamper([this](Delivery* delivery) {
      frames_.push_back(*delivery);
      if (lost_type_ != 0 && delivery->Is(lost_type_)) delivery->Lose();
    });
  }

  void Send(const Commands& commands) {
    std::vector<CallWords> calls;
    for (const auto& words : commands)
      calls.emplace_back().emplace_back(words.begin(), words.end());
    first_id_ += SentPipeline::kMostIds;
    sent_ = std::make_unique<SentPipeline>(&ring_.world, asked_, kDb, std::move(calls), first_id_);
  }
  // Returns whether the pipeline has all its answers.
  bool Await(int most_ms) {
    for (int ms = 0; ms < most_ms && !sent_->IsDone(); ++ms) {
      sent_->Advance();
      ring_.Run(1);
      for (const auto& entry : ring_.Take()) EXPECT_TRUE(sent_->OnAnswer(entry.second));
    }
    return sent_->IsDone();
  }
  std::string Answers() {
    if (!Await(10'000)) return "no answer";
    std::string texts;
    for (const auto& reply : sent_->Finish())
      texts.append(texts.empty() ? "" : " ").append(reply ? TextOf(*reply) : "unknown");
    return texts;
  }
  std::string Ask(const Commands& commands) {
    Send(commands);
    return Answers();
  }
  void SetEverywhere(std::string_view key, std::string_view value) {
    EXPECT_EQ(Ask({{"set", key, value}}), "OK");
    ring_.Run(100);
    frames_.clear();
  }
  // The messages of that type are lost until the home dies.
  std::string AskWhileHomeDies(uint8_t lost_type, const Commands& commands) {
    lost_type_ = lost_type;
    Send(commands);
    EXPECT_FALSE(Await(20));
    EXPECT_GT(Seen(lost_type), 0);
    ring_.world.Crash(home_, Loss::kNothing);
    lost_type_ = 0;
    return Answers();
  }
  // Also expects that each write has run once when the home is back.
  std::string ReadBetweenWrites(uint8_t lost_type) {
    ring_.world.set_anti_entropy(true);
    SetEverywhere("key", "v");
    std::string answers = AskWhileHomeDies(
        lost_type, {{"append", "key", "a"}, {"get", "key"}, {"append", "key", "b"}});
    ring_.world.Start(home_);
    ring_.Run(10'000);
    EXPECT_EQ(Ask({{"getdel", "key"}}), "vab");
    return answers;
  }
  // How many messages of the type have had the text in them.
  ptrdiff_t Seen(uint8_t type, std::string_view text = "") const {
    return std::ranges::count_if(frames_, [&](const Delivery& delivery) {
      return delivery.Is(type) && delivery.frame.find(text) != std::string::npos;
    });
  }

  SmallWorld ring_;
  int home_ = 0;
  int second_ = 0;
  int asked_ = 0;
  uint8_t lost_type_ = 0;
  uint64_t first_id_ = 0;
  std::unique_ptr<SentPipeline> sent_;
  std::vector<Delivery> frames_;
};

TEST_F(MixedRuns, AReadBetweenWritesSharesTheirBatch) {
  EXPECT_EQ(Ask({{"get", "key"},
                 {"append", "key", "a"},
                 {"get", "key"},
                 {"append", "key", "b"},
                 {"get", "key"}}),
            "(nil) 1 a 2 ab");
  EXPECT_EQ(Seen(BatchRequest::kType), 1);
  EXPECT_EQ(Seen(ProgramRequest::kType), 0);
}

TEST_F(MixedRuns, TheHomeDiesBeforeItGetsTheBatch) {
  EXPECT_EQ(ReadBetweenWrites(BatchRequest::kType), "2 va 3");
}

TEST_F(MixedRuns, TheHomeDiesBeforeItsPeersVote) {
  EXPECT_EQ(ReadBetweenWrites(VoteRequest::kType), "2 va 3");
}

TEST_F(MixedRuns, TheHomeDiesBeforeItHearsTheVotes) {
  EXPECT_EQ(ReadBetweenWrites(VoteResponse::kType), "2 va 3");
}

class MixedRunsWithoutVotes : public MixedRuns {
 protected:
  static WorldOptions AtLevel4() {
    WorldOptions options = Three();
    options.release = kLastRelease;
    return options;
  }
  MixedRunsWithoutVotes() : MixedRuns(AtLevel4()) {}
};

TEST_F(MixedRunsWithoutVotes, TheHomeDiesBeforeItConfirms) {
  EXPECT_EQ(ReadBetweenWrites(ConfirmRequest::kType), "2 va 3");
}

TEST_F(MixedRunsWithoutVotes, TheSpareAnswersIfTheHomeDiesWithTheOnlyCopy) {
  EXPECT_EQ(ReadBetweenWrites(WritesRequest::kType), "unknown v unknown");
}

TEST_F(MixedRunsWithoutVotes, TheHomeDiesBeforeItHearsOfItsCopies) {
  EXPECT_EQ(ReadBetweenWrites(MergeResponse::kType), "2 va 3");
}

TEST_F(MixedRuns, AReceiptBringsTheReplyOfAReadBetweenWrites) {
  EXPECT_EQ(ReadBetweenWrites(BatchResponse::kType), "2 va 3");
}

TEST_F(MixedRuns, AHomeGetsAScriptsTextAgainAfterItsRestart) {
  const Commands script = {{"eval", kAppendLate, "1", "key"}};
  EXPECT_EQ(Ask(script), "1");
  EXPECT_EQ(Ask(script), "2");
  EXPECT_EQ(Seen(BatchRequest::kType), 2);
  EXPECT_EQ(Seen(BatchRequest::kType, kAppendLate), 1);
  ring_.world.Crash(home_, Loss::kNothing);
  ring_.world.Start(home_);
  frames_.clear();
  for (int length = 3; length < 100; ++length) {
    ring_.Run(50);
    ASSERT_EQ(Ask(script), std::to_string(length));
  }
  std::erase_if(frames_, [this](const Delivery& delivery) { return delivery.to != home_; });
  EXPECT_GT(Seen(BatchRequest::kType, kAppendLate), 0);
}

TEST_F(MixedRunsWithoutVotes, TheHomeAsksForALateKeyOnlyIfTheSumsOfItsSlotDiffer) {
  const Commands script = {{"eval", kAppendLate, "1", "key"}};
  EXPECT_EQ(Ask(script), "1");
  ring_.Run(100);
  EXPECT_EQ(Seen(ConfirmRequest::kType, "late"), 0);

  ring_.world.network().Swallow(second_, home_, true);
  ring_.Ask(second_, {0, PutOperation{.key = {kDb, "late"}, .context = {}, .bytes = "missed"}});
  ring_.world.network().Swallow(second_, home_, false);
  EXPECT_EQ(Ask(script), "7");
  EXPECT_EQ(Seen(BatchRequest::kType), 2);
  EXPECT_GT(Seen(ConfirmRequest::kType, "late"), 0);
}

class MixedStrictRuns : public MixedRuns {
 protected:
  static WorldOptions WithStrictDb() {
    WorldOptions options = Three();
    options.strict = {kDb, kDb};
    return options;
  }
  MixedStrictRuns() : MixedRuns(WithStrictDb()) {}
};

TEST_F(MixedStrictRuns, AReadWithoutAStoredReplyRunsAgainAfterAnElection) {
  SetEverywhere("other", "unlogged");
  EXPECT_EQ(AskWhileHomeDies(CallsResponse::kType,
                             {{"append", "key", "written"}, {"get", "other"}, {"get", "key"}}),
            "7 unlogged written");
  EXPECT_GT(Seen(FeedRequest::kType, "written"), 0);
  EXPECT_EQ(Seen(FeedRequest::kType, "unlogged"), 0);
}

TEST_F(MixedStrictRuns, AReadBeforeAWriteKeepsItsReplyThroughAnElection) {
  EXPECT_EQ(ReadBetweenWrites(CallsResponse::kType), "2 va 3");
}

class MixedCacheRuns : public MixedRuns {
 protected:
  static WorldOptions WithTwoCopies() {
    WorldOptions options = Three();
    options.settings.n = options.settings.w = 2;
    options.settings.r = 1;
    options.evicts = Evicts::kAll;
    return options;
  }
  MixedCacheRuns() : MixedRuns(WithTwoCopies()) {}

  // The second replica misses a write, and a client reads there as soon as that is acknowledged.
  void ExpectNoStaleHit(const Commands& write, std::string_view reply) {
    SetEverywhere("key", "old");
    for (const int peer : {home_, asked_}) {
      ring_.world.network().Swallow(peer, second_, true);
      ring_.world.network().Swallow(second_, peer, true);
    }
    ASSERT_EQ(Ask(write), reply);
    asked_ = second_;
    const std::string shown = Ask({{"get", "key"}});
    EXPECT_TRUE(shown == "(nil)" || shown == "unknown") << shown;
  }
};

TEST_F(MixedCacheRuns, ASilentReplicaShowsNothingThatABatchedSetHasReplaced) {
  ExpectNoStaleHit({{"set", "key", "new"}}, "OK");
  EXPECT_EQ(Seen(MintsRequest::kType), 1);
}

TEST_F(MixedCacheRuns, ASilentReplicaShowsNothingThatABatchedProgramHasReplaced) {
  ExpectNoStaleHit({{"setex", "key", "1000", "new"}}, "OK");
  EXPECT_EQ(Seen(BatchRequest::kType), 1);
}

}  // namespace
}  // namespace cartwheel::sim
