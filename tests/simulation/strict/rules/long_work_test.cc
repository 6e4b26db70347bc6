// Long turns, the budget of the tails, and records that travel slowly.
#include "tests/simulation/strict/long_work.h"

#include <gtest/gtest.h>

#include "tests/simulation/programs.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/simulation/strict/rules/hand_ring.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

// A sound ring whose databases 1 to 4 are strict.
class WorkingRing : public WorldObserver {
 public:
  explicit WorkingRing(int nodes, uint64_t tail_bytes = UINT64_MAX)
      : world(Options(nodes, tail_bytes), this) {
    for (int node = 0; node < nodes; ++node) world.Start(node);
    Run(15'000);
    CHECK(!Unsettled(world) && !Unsound(world));
  }

  void Run(int64_t ms) { world.RunUntil(world.now_us() + ms * kMs); }
  // Node 2 stands still, and misses 60 KB in each database up to that one.
  void WriteWithoutLastNode(uint32_t last_db) {
    world.Pause(2, world.now_us() + 60 * kSecond);
    Run(2000);
    for (uint32_t i = 0; i < 6 * last_db; ++i) {
      requests.Add(
          ProgramOf(1 + i % last_db, {"set", "k", std::string(10'000, 'v')}),
          [](const Span& span, const std::vector<Reply>&) { EXPECT_TRUE(span.is_done()); });
      requests.Submit(0);
      Run(20);
    }
  }
  uint64_t CopiesAtItsReturn() {
    const uint64_t before = world.node(2).status().counters().strict_copies;
    world.ResumeAll();
    Run(5000);
    EXPECT_EQ(UnequalCopies(world, kMainDb), std::nullopt);
    return world.node(2).status().counters().strict_copies - before;
  }

  PutHook on_put;
  World world;
  Requests requests{&world};

 private:
  static WorldOptions Options(int nodes, uint64_t tail_bytes) {
    WorldOptions options;
    options.nodes = nodes;
    options.settings.partitions = 16;
    options.strict = options.settings.keys.together = {1, 4};
    options.programs.max_write_bytes = tail_bytes;
    return options;
  }

  void OnAnswer(int node, const Answer& answer) override { requests.OnAnswer(node, answer); }
  void OnNodeDown(int node) override { requests.OnNodeDown(node); }
  void OnPut(int node, const Position&, std::string_view) override {
    if (on_put) on_put(node);
  }
};

TEST(StrictLongWork, TurnsBeyondAllTimeoutsCauseNoElectionAndNoError) {
  WorkingRing ring(5);
  PlayLongCall(&ring.world, &ring.requests, &ring.on_put, 4, 20'000);
  EXPECT_EQ(ring.requests.failure(), std::nullopt);
  for (const int node : ReplicasOf(ring.world, kMainDb))
    EXPECT_EQ(ring.world.PausedUs(node), 4 * kSecond);
}

TEST(StrictLongWork, AHomeThatFreezesAfterALongCallIsReplacedAsSoonAsEver) {
  WorkingRing ring(3);
  PlayLongCall(&ring.world, &ring.requests, &ring.on_put, 0, 5000);
  const std::vector<int> replicas = ReplicasOf(ring.world, kMainDb);
  ring.world.Pause(replicas[0], ring.world.now_us() + 60 * kSecond);
  ring.Run(900);
  const NodeId home = ring.world.node(replicas[1]).status().StrictDatabases().at(0).home;
  EXPECT_TRUE(home == World::IdOf(replicas[1]) || home == World::IdOf(replicas[2]));
}

TEST(StrictLongWork, AnAllowanceEnds) {
  HandRing ring;
  for (const size_t node : {1U, 2U})
    ring.Tell(0, node, LongTurnNotice{ring.node(0).cluster().state().epoch, 1, 1, 10 * kSecond});
  ring.Only({1, 2});
  const uint64_t id = ring.Begin(1, {"set", "k", "v"});
  ring.Run(9000);
  EXPECT_EQ(ring.ReplyTo(id), kUnanswered);
  ring.Run(2000);
  EXPECT_EQ(ring.ReplyTo(id), "OK");
}

// Storing a script's one write takes each home `turn_ms`, which no estimate foresees. Returns the
// reply, and counts the homes that have tried.
std::string PlaySurprise(int64_t turn_ms, int* tries) {
  HandRing ring(4);
  const auto elections = [&ring] {
    uint64_t count = 0;
    for (size_t node = 0; node < 3; ++node)
      count += ring.node(node).status().counters().strict_elections;
    return count;
  };
  const uint64_t id = ring.Submit(
      3, MakeProgram({HandRing::kDb, "k"},
                     {"eval", "for i = 1, 2e7 do end return redis.call('incr', 'surprise')", "0"}));
  for (*tries = 0; *tries < 15; ++*tries) {
    ring.Lose([](const HandFrame& frame) {
      return frame.Feeds() && frame.fields.back().find("surprise") != std::string::npos;
    });
    ring.RunUntil([&] { return !ring.lost().empty() || ring.ReplyTo(id) != kUnanswered; });
    if (ring.lost().empty()) break;
    const size_t home = ring.lost()[0].from;
    const uint64_t before = elections();
    ring.Only({(home + 1) % 3, (home + 2) % 3, 3});
    for (int64_t ms = 0; ms < turn_ms && elections() == before; ms += 10) ring.Run(10);
    ring.Only({0, 1, 2, 3});
    ring.Deliver(std::vector(ring.lost()));
  }
  return ring.ReplyTo(id);
}

TEST(StrictLongWork, ACallThatReturnsToANodeGetsMoreTime) {
  int tries = 0;
  EXPECT_EQ(PlaySurprise(10'000, &tries), "1");
  EXPECT_GT(tries, 2);
}

TEST(StrictLongWork, NoCallDeposesHomesForEver) {
  int tries = 0;
  EXPECT_EQ(PlaySurprise(INT64_MAX, &tries), kCallFailed);
  EXPECT_GT(tries, 4);
}

TEST(StrictLongWork, LargeCallsOfTwoNodesDoNotWaitForEachOther) {
  HandRing ring;
  const std::string value(4'100'000, 'v');
  const uint64_t first = ring.Begin(1, {"set", "a", value});
  const uint64_t second = ring.Begin(2, {"set", "b", value});
  ring.Run(100);
  EXPECT_EQ(ring.ReplyTo(first), "OK");
  EXPECT_EQ(ring.ReplyTo(second), "OK");
}

TEST(StrictLongWork, AllTailsShareOneBudget) {
  WorkingRing ring(3, 100'000);
  ring.WriteWithoutLastNode(1);
  EXPECT_EQ(ring.CopiesAtItsReturn(), 0U);
  ring.WriteWithoutLastNode(4);
  EXPECT_EQ(ring.CopiesAtItsReturn(), 4U);
}

TEST(StrictLongWork, TailsYieldToData) {
  WorkingRing ring(3, 200'000);
  ring.WriteWithoutLastNode(1);
  for (const bool is_full : {true, false}) {
    for (const int node : {0, 1}) ring.world.SetFull(node, is_full);
    ring.Run(100);
  }
  EXPECT_GE(ring.CopiesAtItsReturn(), 1U);
}

TEST(StrictLongWork, ACopyOfALargeListEndsUnderWrites) {
  WorkingRing ring(3);
  PlaySlowCopy(&ring.world, &ring.requests);
  EXPECT_EQ(ring.requests.failure(), std::nullopt);
  ring.Run(3000);
  EXPECT_EQ(UnequalCopies(ring.world, kMainDb), std::nullopt);
}

TEST(StrictLongWork, AHoleIsMendedByARecordThatWritesHaveOvertaken) {
  HandRing ring;
  ASSERT_EQ(ring.Ask(0, {"rpush", "list", "a", "b", "c", "d"}), "4");
  ring.Restart(2);
  ring.Damage(2, "list");
  ring.Lose(&HandFrame::Is<PieceResponse>);
  ASSERT_EQ(ring.Ask(0, {"rpush", "list", "e"}), "5");
  ASSERT_TRUE(ring.RunUntil([&] { return !ring.lost().empty(); }));
  const std::vector<HandFrame> record = ring.lost();
  ASSERT_EQ(ring.Ask(0, {"rpush", "list", "f"}), "6");
  ASSERT_EQ(ring.Ask(0, {"lpop", "list"}), "a");
  ring.Run(HandRing::kTimeoutMs);
  ASSERT_NE(ring.Sum(2), ring.Sum(0));
  ring.Deliver(record);
  EXPECT_EQ(ring.Sum(2), ring.Sum(0));
}

}  // namespace
}  // namespace cartwheel::sim::strict
