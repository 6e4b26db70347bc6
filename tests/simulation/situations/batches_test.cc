// A client's commands travel in one batch, and something happens to it.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "storage/collection/collection.h"
#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

WorldOptions WithRuns(int nodes = 3) {
  WorldOptions options;
  options.nodes = nodes;
  options.spares = 1;
  options.runs_in_four = 4;
  options.programs = kSmallSlices;
  return options;
}

// "1 2 3"
std::string CountTo(int last) {
  std::string texts = "1";
  for (int number = 2; number <= last; ++number) texts += " " + std::to_string(number);
  return texts;
}

class Batches : public testing::Test {
 protected:
  using Words = std::vector<std::string_view>;
  static constexpr uint32_t kDb = 1;  // it stays together

  explicit Batches(const WorldOptions& options = WithRuns()) : ring_(options) {
    const auto nodes = ring_.world.node(0).cluster().ring().Replicas(position_.slot);
    home_ = ring_.world.IndexOf(nodes.front());
    asked_ = ring_.world.IndexOf(nodes.back());
    ring_.world.set_trace([this](const std::string& line) { trace_.push_back(line); });
  }

  int witness() const { return 3 - home_ - asked_; }
  // Drops the messages of that type from now on: all, or those to one node. With 0, all arrive.
  void Lose(uint8_t type, int to = -1) {
    ring_.world.set_tamper([type, to](Delivery* delivery) {
      if (delivery->Is(type) && (to < 0 || delivery->to == to)) delivery->Lose();
    });
  }
  void KillHome() {
    ring_.world.Crash(home_, Loss::kNothing);
    Lose(0);
  }
  void StartHome() {
    ring_.world.Start(home_);
    ring_.Run(10'000);
  }

  // The node takes all in one turn.
  void Send(const std::vector<Words>& commands) {
    std::vector<ClientOp> ops;
    ops.reserve(commands.size());
    for (const Words& words : commands)
      ops.push_back({0, MakeProgram({kDb, std::string(words[1])}, words)});
    ring_.BeginAll(asked_, std::move(ops));
  }
  void SendIncrs() { Send({{"incr", "key"}, {"incr", "key"}, {"incr", "key"}}); }
  void BeginPushes() {
    Send({{"rpush", "key", "a"}, {"rpush", "key", "b"}, {"rpush", "key", "c"}});
    ring_.Run(15);
  }
  // The first word of each text in the answers, in the order of the commands.
  std::string Answers() {
    ring_.Run(1500);
    std::string texts;
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* program = std::get_if<ProgramAnswer>(&answer.result);
      for (const std::string& text :
           program != nullptr ? TextsOf(program->outcome.reply) : TextsOf("+unknown\r\n"))
        texts += (texts.empty() ? "" : " ") + text.substr(0, text.find(' '));
    }
    return texts;
  }
  std::string Ask(const std::vector<Words>& commands) {
    Send(commands);
    return Answers();
  }
  std::string List() { return Ask({{"lrange", "key", "0", "-1"}}); }
  // How many of the messages that have arrived have this text in their description.
  ptrdiff_t Seen(std::string_view text) const {
    return std::ranges::count_if(
        trace_, [text](const std::string& line) { return line.find(text) != std::string::npos; });
  }

  SmallWorld ring_;
  const Position position_ = PositionOf(kDb, "key", ring_.world.keys());
  int home_ = 0;
  int asked_ = 0;
  std::vector<std::string> trace_;
};

TEST_F(Batches, ThePlainWayNeedsOneRequest) {
  EXPECT_EQ(Ask({{"incr", "key"}, {"sadd", "other", "a", "b"}, {"incrby", "key", "2"}}), "1 2 3");
  EXPECT_EQ(Seen(" batch of "), 1);
  EXPECT_EQ(Seen(" batch of incr key; sadd other a b; incrby key 2"), 1);
  EXPECT_EQ(Seen(" batch done"), 1);
  EXPECT_EQ(Seen(" program "), 0);
}

// Most of these batches reach the home while its peers vote on an earlier one.
TEST_F(Batches, AHotKeyStaysInBatches) {
  constexpr int kBatches = 40;
  for (int i = 0; i < kBatches; ++i) {
    Send({{"incr", "key"}});
    ring_.world.RunUntil(ring_.world.now_us() + 100);
  }
  EXPECT_EQ(Answers(), CountTo(kBatches));
  EXPECT_EQ(Seen(" batch done"), kBatches);
  EXPECT_EQ(Seen(" program "), 0);
}

TEST_F(Batches, SetsShareOneRequestAlsoIfTheirMinterDies) {
  const auto set_both = [this](const char* value) {
    std::vector<ClientOp> ops;
    for (const char* const key : {"key", "other"})
      ops.push_back({0, PutOperation{{kDb, key}, std::nullopt, Kind::kValue, std::string(value)}});
    ring_.BeginAll(asked_, std::move(ops));
    ring_.Run(15);
  };
  const auto acknowledged = [this] {
    ring_.Run(1500);
    return std::ranges::count_if(ring_.Take(), [](const auto& entry) {
      return std::holds_alternative<PutAnswer>(entry.second.result);
    });
  };
  set_both("a");
  EXPECT_EQ(acknowledged(), 2);
  EXPECT_EQ(Seen(" mint all of key other"), 1);
  Lose(MintsResponse::kType);
  set_both("b");
  KillHome();
  EXPECT_EQ(acknowledged(), 2);
  StartHome();
  EXPECT_EQ(Ask({{"get", "key"}, {"get", "other"}}), "b b");
}

TEST_F(Batches, TheHomeSendsItselfNoRequest) {
  asked_ = home_;
  SendIncrs();
  EXPECT_EQ(Answers(), "1 2 3");
  EXPECT_EQ(Seen(" batch ") + Seen(" program "), 0);
}

TEST_F(Batches, TheHomeDiesBeforeItsPeersVote) {
  Lose(VoteRequest::kType);
  BeginPushes();
  KillHome();
  ring_.Run(4);
  EXPECT_EQ(Ask({{"rpush", "key", "d"}}), "1 2 3 4");
  StartHome();
  EXPECT_EQ(List(), "a b c d");
}

TEST_F(Batches, TheHomeDiesBeforeItHearsTheVotes) {
  Lose(VoteResponse::kType);
  BeginPushes();
  KillHome();
  EXPECT_EQ(Answers(), "1 2 3");
  StartHome();
  EXPECT_EQ(List(), "a b c");
}

TEST_F(Batches, TheHomeDiesAfterItsWritesReachedOneReplica) {
  ring_.world.network().Swallow(home_, asked_, true);
  BeginPushes();
  ASSERT_EQ(Seen(" writes key"), 1);
  KillHome();
  ring_.world.network().Swallow(home_, asked_, false);
  EXPECT_EQ(Answers(), "1 2 3");
  StartHome();
  EXPECT_EQ(List(), "a b c");
}

TEST_F(Batches, ReceiptsBringTheRepliesOfADeadHome) {
  Lose(BatchResponse::kType);
  BeginPushes();
  KillHome();
  EXPECT_EQ(Answers(), "1 2 3");
  StartHome();
  EXPECT_EQ(List(), "a b c");
}

TEST_F(Batches, TheRequestIsLost) {
  Lose(BatchRequest::kType);
  BeginPushes();
  Lose(0);
  EXPECT_EQ(Answers(), "1 2 3");
  EXPECT_EQ(List(), "a b c");
}

TEST_F(Batches, TheResponseIsLost) {
  Lose(BatchResponse::kType);
  BeginPushes();
  Lose(0);
  EXPECT_EQ(Answers(), "1 2 3");
  EXPECT_EQ(List(), "a b c");
}

// The home goes on soon enough to take the batch for punctual. Only the witnesses stop it.
TEST_F(Batches, AHomeThatStoodStillDoesNotRunADeniedBatch) {
  ring_.world.Pause(home_, ring_.world.now_us() + 700 * kMs);
  SendIncrs();
  EXPECT_EQ(Answers(), "1 2 3");
  ring_.Run(10'000);
  EXPECT_EQ(Ask({{"get", "key"}}), "3");
}

TEST_F(Batches, EachMessageComesTwice) {
  ring_.world.network().weather().duplicate_ppm = 1'000'000;
  BeginPushes();
  EXPECT_EQ(Answers(), "1 2 3");
  EXPECT_GE(Seen(" batch of "), 2);
  EXPECT_GE(Seen(" batch done"), 2);
  EXPECT_EQ(List(), "a b c");
}

// A batch takes longer than the pause between two, so one is always under way.
TEST_F(Batches, ThePlacementChanges) {
  ring_.world.Start(3);
  const Node& node = ring_.world.node(asked_);
  int sent = 0;
  for (; node.cluster().state().members.size() < 4 || node.cluster().ring().in_motion();
       sent += 3) {
    ASSERT_LT(sent, 30'000) << "the join does not end";
    SendIncrs();
    ring_.Run(2);
  }
  EXPECT_EQ(Answers(), CountTo(sent));
  EXPECT_GT(Seen(" batch of "), 0);
}

TEST_F(Batches, TheHomeStopsByPlan) {
  for (int64_t after_ms = 0; after_ms < 5; ++after_ms) {
    SendIncrs();
    ring_.Run(after_ms);
    ring_.world.End(home_);
    SendIncrs();
    EXPECT_EQ(Answers(), CountTo(6)) << after_ms;
    ring_.Run(5000);
    ASSERT_FALSE(ring_.world.IsUp(home_));
    StartHome();
    ASSERT_EQ(Ask({{"getdel", "key"}}), "6");
  }
}

TEST_F(Batches, ALongCommandInTheMiddle) {
  Words words = {"rpush", "key"};
  words.resize(502, "element");
  EXPECT_EQ(Ask({{"rpush", "key", "a"}, words, {"rpush", "key", "b"}}), "1 501 502");
  EXPECT_EQ(Seen(" batch of "), 1);
  EXPECT_EQ(Ask({{"lpop", "key"}, {"rpop", "key"}, {"llen", "key"}}), "a b 500");
}

TEST_F(Batches, ACommandWithALargeResultInTheMiddle) {
  EXPECT_EQ(
      Ask({{"append", "key", "a"}, {"setrange", "key", "2000000", "b"}, {"append", "key", "c"}}),
      "1 2000001 2000002");
}

TEST_F(Batches, AFailingCommandInTheMiddle) {
  EXPECT_EQ(Ask({{"incr", "key"}, {"lpush", "key", "a"}, {"incr", "key"}}), "1 WRONGTYPE 2");
  EXPECT_EQ(Ask({{"zadd", "set", "1", "a"},
                 {"zadd", "set", "2", "b", "no score", "c"},
                 {"zcard", "set"}}),
            "1 ERR 1");
  EXPECT_EQ(Seen(" program "), 0);
}

TEST_F(Batches, APushWakesAWaitingClient) {
  ring_.Begin(witness(), {0, MakeProgram({kDb, "key"}, {"blpop", "key", "0"}, true)});
  ring_.Run(100);
  EXPECT_EQ(Ask({{"incr", "other"}, {"rpush", "key", "a", "b"}, {"incr", "other"}}), "key a 1 2 2");
  EXPECT_EQ(List(), "b");
}

TEST_F(Batches, FullDisksRefuseOnlyWhatNeedsRoom) {
  ASSERT_EQ(Ask({{"rpush", "key", "a", "b"}}), "2");
  for (int node = 0; node < 3; ++node) ring_.world.SetFull(node, true);
  const std::string answers = Ask({{"llen", "key"}, {"rpush", "key", "c"}, {"llen", "key"}});
  EXPECT_TRUE(answers == "2 unknown 2" || answers == "2 MISCONF 2") << answers;
  for (int node = 0; node < 3; ++node) ring_.world.SetFull(node, false);
  EXPECT_EQ(List(), "a b");
}

TEST_F(Batches, AReplicaThatMissedAWriteMergesTheNextEdit) {
  const auto copy_at = [this](int node, Object* object) {
    return Comparable(ring_.world.engine(node), position_, object);
  };
  ASSERT_EQ(Ask({{"hset", "key", "first", "1"}}), "1");
  ptrdiff_t edits = 0;
  for (const int node : {witness(), asked_}) {
    const std::string missed = "missed" + std::to_string(node);
    const std::string next = "next" + std::to_string(node);
    Lose(VoteRequest::kType, node);
    Send({{"hset", "key", missed, "1"}});
    ring_.Run(15);
    Lose(0);
    Object object;
    ASSERT_NE(copy_at(node, &object), copy_at(home_, &object));
    trace_.clear();
    Send({{"hset", "key", next, "1"}});
    ring_.Run(15);
    edits += Seen(" writes key edit ");
    copy_at(node, &object);
    EXPECT_TRUE(Collection(ElementKind::kHash, {}, &object).Has(next));
    EXPECT_EQ(Answers(), "1 1");
    ring_.Run(60'000);
    EXPECT_EQ(copy_at(node, &object), copy_at(home_, &object));
  }
  EXPECT_EQ(edits, 4);  // each time, both peers vote on the edit
  EXPECT_EQ(Ask({{"hlen", "key"}}), "5");
}

class ColdBatches : public Batches {
 protected:
  static WorldOptions Cold() {
    WorldOptions options = WithRuns();
    options.max_read_us = 2 * kMs;
    return options;
  }
  ColdBatches() : Batches(Cold()) {}
};

// Each look at a record finds it cold with a chance of a quarter.
TEST_F(ColdBatches, EachCommandRunsOnceAndInOrder) {
  for (int batch = 0; batch < 20; ++batch) {
    const std::string n = std::to_string(batch);
    const std::string a = "a" + n;
    const std::string b = "b" + n;
    EXPECT_EQ(Ask({{"incr", a}, {"rpush", b, "x", "y"}, {"incrby", a, "2"}, {"lpop", b}}),
              "1 2 3 x");
    EXPECT_EQ(Ask({{"get", a}, {"lpop", b}, {"llen", b}}), "3 y 0");
  }
}

class RunsOfOneNode : public Batches {
 protected:
  RunsOfOneNode() : Batches(WithRuns(1)) {}
};

TEST_F(RunsOfOneNode, ALongAndAFailingCommandInTheMiddle) {
  Words words = {"rpush", "key"};
  words.resize(502, "element");
  EXPECT_EQ(Ask({{"rpush", "key", "a"}, {"incr", "key"}, words, {"rpush", "key", "b"}}),
            "1 WRONGTYPE 501 502");
  KillHome();
  StartHome();
  EXPECT_EQ(Ask({{"lpop", "key"}, {"rpop", "key"}, {"llen", "key"}}), "a b 500");
}

}  // namespace
}  // namespace cartwheel::sim
