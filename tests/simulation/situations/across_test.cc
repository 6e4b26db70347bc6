// Transactions across slots, with a fault at one chosen moment after the other.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>
#include <span>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "cluster/messages/messages.h"
#include "cluster/node/full_context.h"
#include "cluster/programs/across/participant.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/replica/fragile_engine.h"

namespace cartwheel::sim {
namespace {

// Three keys with three homes. Each transaction adds 1 to all of them.
class ThreeCounters {
 public:
  explicit ThreeCounters(int nodes, uint8_t read_lease_ms = 0)
      : ring({.nodes = nodes, .settings = {}, .read_lease_ms = read_lease_ms, .programs = {}}) {
    ring.Run(5000);  // the first rounds after a start confirm their keys
    std::set<NodeId> homes;
    for (int number = 0; keys.size() < 3; ++number) {
      const std::string key = "key" + std::to_string(number);
      if (homes.insert(ReplicasOf(key)[0]).second) keys.push_back(key);
    }
  }

  std::span<const NodeId> ReplicasOf(const std::string& key) {
    return ring.world.node(0).cluster().ring().Replicas(PositionOf(0, key, ring.world.keys()).slot);
  }
  int ReplicaOf(const std::string& key, size_t rank) {
    return ring.world.IndexOf(ReplicasOf(key)[rank]);
  }
  ClientOp OnAll(const std::string& command, uint64_t hold = 0, bool only_holds = false) const {
    std::vector<std::vector<std::string>> commands;
    commands.reserve(keys.size());
    for (const std::string& key : keys) commands.push_back({command, key});
    return {0, MakeAcross(0, commands, hold, only_holds)};
  }
  // It also reads so often that its allowance is 8 seconds.
  ClientOp LargeIncr() const {
    std::vector<std::vector<std::string>> commands(40, {"exists", keys[0]});
    for (auto& command : commands) command.insert(command.end(), 1000, keys[0]);
    for (const std::string& key : keys) commands.push_back({"incr", key});
    return {0, MakeAcross(0, commands)};
  }
  static std::string TextOf(const Answer& answer) {
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    if (std::holds_alternative<NoQuorum>(answer.result)) return "no quorum";
    if (std::holds_alternative<Scattered>(answer.result)) return "scattered";
    if (ran == nullptr) return "unknown";
    std::string texts;
    for (const std::string& text : TextsOf(ran->outcome.reply))
      texts.append(texts.empty() ? "" : " ").append(text);
    return texts;
  }
  std::string Ask(int node, const std::string& command) {
    return TextOf(ring.Ask(node, OnAll(command)));
  }
  // Runs until so many messages of transactions have been sent. Returns false if there are fewer.
  bool RunUntilMessage(int count) {
    ring.world.set_tamper([&](Delivery* delivery) {
      for (const uint8_t type :
           {PrepareRequest::kType, PrepareResponse::kType, VoteRequest::kType, VoteResponse::kType,
            TransactionWord::kType, TransactionVerdict::kType, MergeResponse::kType})
        count -= delivery->Is(type) ? 1 : 0;
    });
    const int64_t until_us = ring.world.now_us() + 100 * kMs;
    while (count > 0 && ring.world.now_us() < until_us)
      ring.world.RunUntil(ring.world.now_us() + 5);
    ring.world.set_tamper({});
    return count <= 0;
  }

  SmallWorld ring;
  std::vector<std::string> keys;
};

enum class Blow : uint8_t { kKill, kPause, kCut };

// The ring's size, the fault, and whether it strikes the coordinator.
class StruckTransaction : public testing::TestWithParam<std::tuple<int, Blow, bool>> {};
INSTANTIATE_TEST_SUITE_P(Rings, StruckTransaction,
                         testing::Combine(testing::Values(3, 5, 7),
                                          testing::Values(Blow::kKill, Blow::kPause, Blow::kCut),
                                          testing::Bool()));

TEST_P(StruckTransaction, TakesEffectWholeAndOnceOrNotAtAll) {
  const auto [nodes, blow, strikes_coordinator] = GetParam();
  ThreeCounters three(nodes);
  World& world = three.ring.world;
  const auto all = [](int sum) { return fmt::format("{0} {0} {0}", sum); };
  int sum = 0;
  int message = 1;
  for (;; ++message) {
    SCOPED_TRACE("at message " + std::to_string(message));
    ASSERT_EQ(three.Ask(0, "incr"), all(++sum));
    const uint64_t id = three.ring.Begin(0, three.OnAll("incr"));
    if (!three.RunUntilMessage(message)) break;
    const int struck = strikes_coordinator ? 0 : 1 + message % (nodes - 1);
    const int64_t until_us = world.now_us() + 1500 * kMs;
    if (blow == Blow::kKill) world.Crash(struck, Loss::kNothing);
    if (blow == Blow::kPause) world.Pause(struck, until_us);
    for (int peer = 0; blow == Blow::kCut && peer < nodes; ++peer) {
      if (peer == struck) continue;
      world.network().Clog(struck, peer, until_us);
      world.network().Clog(peer, struck, until_us);
    }
    // The keys are free within two timeouts.
    const std::string read = three.Ask((struck + 1) % nodes, "get");
    ASSERT_TRUE(read == all(sum) || read == all(sum + 1)) << read;
    three.ring.Run(1500);
    if (blow == Blow::kKill) world.Start(struck);
    three.ring.Run(8000);
    const auto answers = three.ring.Take();
    const std::string reply = answers.contains(id) ? three.TextOf(answers.at(id)) : "unknown";
    const std::string last = three.Ask(struck, "get");
    const bool has_counted = last == all(sum + 1);
    ASSERT_TRUE(has_counted || (last == all(sum) && read == last)) << last;
    ASSERT_TRUE(strikes_coordinator || reply == all(sum + 1)) << reply;
    ASSERT_TRUE(reply == "unknown" || reply == (has_counted ? last : "no quorum")) << reply;
    sum += has_counted ? 1 : 0;
  }
  EXPECT_GT(message, 20);
}

TEST(TransactionsAcross, AChangedWatchedKeyLeavesAllSlotsAlone) {
  ThreeCounters three(5);
  ASSERT_TRUE(three.ring.Set(1, three.keys[2], "7"));
  ProgramCall call;
  call.is_across = true;
  call.watched.push_back({{0, three.keys[2]}, 0});
  const Answer answer = three.ring.Ask(
      0, {0, MakeTransactionLike(call, {0, three.keys[0]},
                                 {{"incr", three.keys[0]}, {"incr", three.keys[1]}})});
  EXPECT_EQ(std::get<ProgramAnswer>(answer.result).outcome.reply, "*-1\r\n");
  EXPECT_EQ(three.Ask(1, "incr"), "1 1 8");
}

TEST(TransactionsAcross, ThoseOfOneTurnShareTheirMessages) {
  ThreeCounters three(5);
  int requests = 0;
  three.ring.world.set_tamper(
      [&](Delivery* delivery) { requests += delivery->Is(PrepareRequest::kType) ? 1 : 0; });
  three.ring.BeginAll(0, std::vector(20, three.OnAll("incr")));
  three.ring.Run(100);
  EXPECT_LE(requests, 3);
  int sum = 0;
  for (const auto& [id, answer] : three.ring.Take())
    EXPECT_EQ(three.TextOf(answer), fmt::format("{0} {0} {0}", ++sum));
  EXPECT_EQ(sum, 20);
}

TEST(TransactionsAcross, AHoldKeepsProgramsOffUntilItsCallFollows) {
  ThreeCounters three(5);
  three.ring.Ask(0, three.OnAll("exists", 9, true));
  const uint64_t other =
      three.ring.Begin(1, {0, MakeProgram({0, three.keys[1]}, {"incr", three.keys[1]})});
  three.ring.Run(10);
  EXPECT_EQ(three.TextOf(three.ring.Ask(0, three.OnAll("incr", 9))), "1 1 1");
  three.ring.Run(100);
  EXPECT_EQ(three.TextOf(three.ring.Take().at(other)), "2");
}

TEST(TransactionsAcross, AHoldWithoutItsCallLapses) {
  ThreeCounters three(3);
  three.ring.Ask(0, three.OnAll("exists", 9, true));
  EXPECT_EQ(three.Ask(1, "incr"), "1 1 1");
}

TEST(TransactionsAcross, TwoNeverWaitForEachOther) {
  ThreeCounters three(3);
  for (const int node : {0, 1}) three.ring.Begin(node, three.OnAll("incr"));
  three.ring.Run(200);
  EXPECT_EQ(three.ring.Take().size(), 2U);
}

TEST(TransactionsAcross, NoJudgeIsAskedBeforeAllPromptPeersHavePromised) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  int words = 0;
  world.set_tamper([&](Delivery* delivery) { words += delivery->Is(TransactionWord::kType); });
  world.network().Clog(1, 2, world.now_us() + 15 * kMs);
  three.ring.Begin(0, three.OnAll("incr"));
  three.ring.Run(14);
  EXPECT_EQ(words, 0);
  world.set_tamper({});
}

TEST(TransactionsAcross, AReadValueOutlivesTheOnlyNodeThatHadIt) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  const int home = three.ReplicaOf(three.keys[0], 0);
  world.set_anti_entropy(false);
  world.set_tamper([](Delivery* delivery) { delivery->Lose(); });
  three.ring.Ask(
      home, {0, PutOperation{
                    .key = {0, three.keys[0]}, .context = CausalContext(), .bytes = "7", .w = 1}});
  three.ring.Run(5);
  // The home's first answer is the last that anybody hears of it.
  bool has_answered = false;
  world.set_tamper([&](Delivery* delivery) {
    if (delivery->from != home) return;
    const bool answers = delivery->Is(PrepareResponse::kType);
    if (has_answered || delivery->Is(WritesRequest::kType)) delivery->Lose();
    has_answered = has_answered || answers;
  });
  const std::string read = three.Ask((home + 1) % 3, "get");
  world.Crash(home, Loss::kAll);
  world.set_tamper({});
  EXPECT_EQ(three.Ask((home + 1) % 3, "get"), read);
}

TEST(TransactionsAcross, AShareThatCouldNotBeStoredIsNoCopy) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  bool is_decided = false;
  world.set_tamper([&](Delivery* delivery) {
    if (delivery->Is(TransactionWord::kType) && !std::exchange(is_decided, true)) {
      for (const int node : {1, 2}) world.SetFull(node, true);
    }
    // So the coordinator must ask for the copies.
    if (is_decided && (delivery->Is(PrepareResponse::kType) || delivery->Is(MergeResponse::kType)))
      delivery->Lose();
  });
  EXPECT_EQ(three.Ask(0, "incr"), "unknown");
  world.set_tamper({});
}

// The holder has its lease from the peer alone, and misses a SET that is still under way.
TEST(TransactionsAcross, OneThatChangesNothingWaitsForTheHoldersOfLeases) {
  ThreeCounters three(3, 100);
  World& world = three.ring.world;
  const std::string& key = three.keys[0];
  const int home = three.ReplicaOf(key, 0);
  const int holder = three.ReplicaOf(key, 2);
  world.set_anti_entropy(false);
  world.network().Clog(home, holder, world.now_us() + 10'000 * kMs);
  world.network().Clog(holder, home, world.now_us() + 10'000 * kMs);
  for (int i = 0; i < 300; ++i) {
    three.ring.Run(10);
    ASSERT_EQ(three.ring.Get(holder, key), "");
  }
  three.ring.Begin(home, {0, PutOperation{.key = {0, key}, .context = {}, .bytes = "first"}});
  three.ring.Run(4);
  ASSERT_EQ(three.TextOf(three.ring.Ask(home, {0, MakeAcross(0, {{"setnx", key, "second"}})})),
            "0");
  EXPECT_EQ(three.ring.Get(holder, key), "first");
}

TEST(TransactionsAcross, ItsSlotsWaitForItsMessagesButNotForADeadCoordinator) {
  ThreeCounters three(5);
  World& world = three.ring.world;
  const std::string& key = three.keys[0];
  const int home = three.ReplicaOf(key, 0);
  const int asked = (home + 1) % 5;
  world.set_tamper([](Delivery* delivery) {
    if (delivery->Is(DeliveryReport::kType)) delivery->Lose();
  });
  const ClientOp publishing{
      0, MakeAcross(0, {{"incr", key}, {"|publish", "news", "1"}, {"incr", three.keys[1]}})};
  ASSERT_EQ(three.TextOf(three.ring.Ask(asked, publishing)), "1 0 1");
  const uint64_t later = three.ring.Begin(home, {0, MakeProgram({0, key}, {"incr", key})});
  three.ring.Run(50);
  EXPECT_TRUE(three.ring.Take().empty());
  world.Crash(asked, Loss::kNothing);
  three.ring.Run(250);
  EXPECT_EQ(three.TextOf(three.ring.Take().at(later)), "2");
}

TEST(TransactionsAcross, AHangingNodeDelaysOnlyOneMessage) {
  ThreeCounters three(5);
  World& world = three.ring.world;
  world.Pause(4, world.now_us() + 2000 * kMs);
  for (const int64_t most_ms : {130, 10}) {
    const int64_t began_us = world.now_us();
    three.ring.Ask(0, {0, PublishOperation{false, "news", "1"}});
    three.ring.Ask(0, {0, DeliveryOperation{}});
    EXPECT_LT(world.now_us() - began_us, most_ms * kMs);
  }
}

// Shows each delivered `Message` to `see`.
template <typename Message>
void Watch(World* world, auto see) {
  world->set_tamper([see](Delivery* delivery) {
    if (!delivery->Is(Message::kType)) return;
    const std::string frame = delivery->frame;
    DecodeData(FrameReader(frame).fields(), [&](const auto& message) {
      if constexpr (std::is_same_v<decltype(message), const Message&>) see(delivery, message);
    });
  });
}

TEST(LargeTransactionsAcross, ATurnOfMoreThanTheNodeTimeoutCostsNoSecondTry) {
  for (int busy = 0; busy < 3; ++busy) {
    ThreeCounters three(3);
    World& world = three.ring.world;
    std::set<uint64_t> tries;
    Watch<VoteRequest>(&world, [&](Delivery*, const VoteRequest& request) {
      if (tries.empty()) world.Pause(busy, world.now_us() + 6000 * kMs);
      tries.insert(request.transaction.id);
    });
    const Answer answer = three.ring.Ask(0, three.LargeIncr(), 7000);
    EXPECT_TRUE(three.TextOf(answer).ends_with(" 1 1 1")) << busy;
    EXPECT_EQ(tries.size(), 1U) << busy;
    world.set_tamper({});
  }
}

TEST(LargeTransactionsAcross, ItsNodesStayExcusedWhileTheirSharesTravel) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  std::set<uint64_t> tries;
  Watch<PrepareRequest>(&world, [&](Delivery*, const PrepareRequest& request) {
    tries.insert(request.transaction.id);
  });
  const uint64_t id = three.ring.Begin(0, three.LargeIncr());
  three.ring.Run(5);
  ASSERT_TRUE(tries.empty());
  world.Pause(0, world.now_us() + 6000 * kMs);
  three.ring.Run(1000);
  world.Pause(1, world.now_us() + 6000 * kMs);
  three.ring.Run(7000);
  EXPECT_TRUE(three.TextOf(three.ring.Take().at(id)).ends_with(" 1 1 1"));
  EXPECT_EQ(tries.size(), 1U);
  world.set_tamper({});
}

TEST(TransactionsAcross, ALongPauseOfItsCoordinatorCostsOnlyOneTry) {
  ThreeCounters three(3);
  const uint64_t id = three.ring.Begin(0, three.OnAll("incr"));
  ASSERT_TRUE(three.RunUntilMessage(2));
  three.ring.world.Pause(0, three.ring.world.now_us() + 2500 * kMs);
  three.ring.Run(5000);
  EXPECT_EQ(three.TextOf(three.ring.Take().at(id)), "1 1 1");
}

TEST(LargeTransactionsAcross, ALostAbortHoldsNoKeyForTheAllowance) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  const int64_t mended_us = world.now_us() + 100 * kMs;
  bool has_lost = false;
  Watch<TransactionWord>(&world, [&](Delivery* delivery, const TransactionWord& word) {
    if (word.word == Saying::kGoesOn || delivery->to != 1 || world.now_us() > mended_us) return;
    has_lost = has_lost || word.word == Saying::kAborted;
    delivery->Lose();
  });
  world.network().Clog(2, 1, world.now_us() + 200 * kMs);
  const uint64_t id = three.ring.Begin(0, three.LargeIncr());
  three.ring.Run(80);
  world.Crash(2, Loss::kNothing);
  three.ring.Run(3000);
  ASSERT_TRUE(has_lost);
  EXPECT_TRUE(three.TextOf(three.ring.Take().at(id)).ends_with(" 1 1 1"));
  world.set_tamper({});
}

TEST(LargeTransactionsAcross, ItEndsAlthoughEachConfirmationIsALongTurn) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  world.network().Clog(2, 1, world.now_us() + 200 * kMs);
  const uint64_t id = three.ring.Begin(0, three.LargeIncr());
  three.ring.Run(80);
  world.Crash(2, Loss::kNothing);  // the second try confirms its keys
  int confirmations = 0;
  Watch<ConfirmRequest>(&world, [&](Delivery* delivery, const ConfirmRequest&) {
    ++confirmations;
    world.Pause(delivery->from, world.now_us() + 400 * kMs);
  });
  three.ring.Run(5000);
  EXPECT_GT(confirmations, 0);
  EXPECT_TRUE(three.TextOf(three.ring.Take().at(id)).ends_with(" 1 1 1"));
  world.set_tamper({});
}

TEST(LargeTransactionsAcross, TriesThatAllFailLateEndWithAnError) {
  ThreeCounters three(3);
  World& world = three.ring.world;
  Watch<PrepareResponse>(&world, [](Delivery* delivery, const PrepareResponse& response) {
    if (response.status == PrepareStatus::kPrepared) delivery->Lose();
  });
  EXPECT_EQ(three.TextOf(three.ring.Ask(0, three.LargeIncr(), 60'000)), "no quorum");
  world.set_tamper({});
  EXPECT_EQ(three.Ask(1, "incr"), "1 1 1");
}

TEST(TransactionsAcross, AJudgeIsSilentAboutWhatItMayHaveForgotten) {
  const ClusterState state;
  FragileEngine engine;
  NodeOptions options;
  options.id = 1;
  FullContext context(options, &engine, Births(0, 0));
  context.state = &state;
  Participant judge(&context, nullptr);
  Effects effects;
  for (int64_t us = 0; us < 60'000; ++us)
    judge.End({{us, 0}, &effects}, kFirstTransaction + us, true);
  for (const int64_t age_us : {60'000, 10}) {
    judge.On(
        {{60'000, 0}, &effects}, context.self(),
        TransactionWord{
            .transaction = kFirstTransaction, .word = Saying::kProposeAbort, .age_us = age_us});
    EXPECT_EQ(context.waits.HasPosted(), age_us == 10);
  }
}

TEST(TransactionsAcross, WithoutAMajorityOnlyMergingWritesMayGoKeyByKey) {
  ThreeCounters three(5);
  const auto replicas = three.ReplicasOf(three.keys[0]);
  const int asked = three.ring.world.IndexOf(replicas[2]);
  const int down[] = {three.ring.world.IndexOf(replicas[0]), three.ring.world.IndexOf(replicas[1])};
  for (const int node : down) three.ring.world.Crash(node, Loss::kNothing);
  three.ring.Run(5000);
  EXPECT_EQ(three.Ask(asked, "incr"), "scattered");
  EXPECT_EQ(three.Ask(asked, "getdel"), "no quorum");
  EXPECT_EQ(three.Ask(asked, "get"), "no quorum");
  for (const int node : down) three.ring.world.Start(node);
  three.ring.Run(10'000);
  EXPECT_EQ(three.Ask(asked, "incr"), "1 1 1");
}

TEST(TransactionsAcross, AFlushTakesAllOrNothingOfOne) {
  ThreeCounters three(5);
  for (int64_t delay_us = -3000; delay_us < 3000; delay_us += 100) {
    const ClientOp flush{0, FlushOperation{}};
    three.ring.Begin(delay_us < 0 ? 1 : 0, delay_us < 0 ? flush : three.OnAll("incr"));
    three.ring.world.RunUntil(three.ring.world.now_us() + std::abs(delay_us));
    three.ring.Begin(delay_us < 0 ? 0 : 1, delay_us < 0 ? three.OnAll("incr") : flush);
    three.ring.Run(1500);
    const std::string found = three.Ask(2, "exists");
    ASSERT_TRUE(found == "0 0 0" || found == "1 1 1") << found << " after " << delay_us;
  }
}

}  // namespace
}  // namespace cartwheel::sim
