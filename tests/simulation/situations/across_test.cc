// Transactions across slots, with a fault at one chosen moment after the other.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// Three keys with three homes. Each transaction adds 1 to all of them.
class ThreeCounters {
 public:
  explicit ThreeCounters(int nodes) : ring(nodes) {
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
  ClientOp OnAll(const std::string& command, uint64_t hold = 0, bool only_holds = false) const {
    std::vector<std::vector<std::string>> commands;
    commands.reserve(keys.size());
    for (const std::string& key : keys) commands.push_back({command, key});
    return {0, MakeAcross(0, commands, hold, only_holds)};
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
