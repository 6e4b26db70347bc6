// One link fails while all nodes live. No slot gets a second home, and all nodes go on serving. A
// home that is dead, or behind a network partition, is still replaced.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

WorldOptions RingOf(int nodes) {
  WorldOptions options;
  options.nodes = nodes;
  options.settings.partitions = 16;
  return options;
}

std::vector<int> ListOf(const World& world, const Key& key) {
  std::vector<int> nodes;
  const uint16_t slot = PositionOf(key.db, key.bytes, world.keys()).slot;
  for (const NodeId id : world.node(0).cluster().ring().PreferenceList(slot)) {
    nodes.push_back(world.IndexOf(id));
  }
  return nodes;
}

// The last word of the reply. Nothing if the program has failed.
std::optional<std::string> ReplyOf(const Answer& answer) {
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr) return std::nullopt;
  return TextsOf(program->outcome.reply).back();
}

// Clients at all nodes. In each beat they all increment one counter, and try to take one new lock.
class Rivals {
 public:
  explicit Rivals(SmallWorld* ring) : ring_(*ring) {}
  static Key Counter() { return {0, "{tag}"}; }

  void Play(int64_t ms, int64_t beat_ms = kBeatMs) {
    for (; ms > 0; ms -= beat_ms) {
      const std::string lock = Counter().bytes + std::to_string(++beats_);
      for (int node = 0; node < ring_.world.size(); ++node) {
        Begin(node, {"incr", Counter().bytes});
        Begin(node, {"setnx", lock, "mine"});
      }
      ring_.Run(beat_ms);
      Collect();
    }
  }
  void Finish() {
    ring_.Run(2000);
    Collect();
    EXPECT_TRUE(asked_.empty());
  }

  int twice() const { return twice_; }
  // When the last program began that has failed. 0: none has.
  int64_t last_failed_us() const { return last_failed_us_; }

 private:
  static constexpr int64_t kBeatMs = 50;
  struct Question {
    std::string key;
    int64_t at_us = 0;
  };

  void Begin(int node, const std::vector<std::string_view>& words) {
    const Key key{0, std::string(words[1])};
    asked_[ring_.Begin(node, {0, MakeProgram(key, words)})] = {key.bytes, ring_.world.now_us()};
  }
  void Collect() {
    for (const auto& [id, answer] : ring_.Take()) {
      const Question question = asked_.extract(id).mapped();
      const std::optional<std::string> reply = ReplyOf(answer);
      if (!reply) {
        last_failed_us_ = std::max(last_failed_us_, question.at_us);
      } else if (*reply != "0" && !given_.emplace(question.key, *reply).second) {
        ++twice_;
      }
    }
  }

  SmallWorld& ring_;
  std::map<uint64_t, Question> asked_;
  std::set<std::pair<std::string, std::string>> given_;  // numbers and locks, with their keys
  int beats_ = 0;
  int twice_ = 0;
  int64_t last_failed_us_ = 0;
};

enum class Damage : uint8_t { kBothWays, kOneWay, kOneWayButDialsPass, kSilentConnections };

// The parameters are the number of nodes, and what happens to the link.
class BadLink : public testing::TestWithParam<std::tuple<int, Damage>> {
 protected:
  // Calls play(ring, from, to) with a new ring for each ordered pair of nodes.
  template <typename Play>
  static void ForEachLink(const Play& play) {
    WorldOptions options = RingOf(std::get<int>(GetParam()));
    for (int from = 0; from < options.nodes; ++from) {
      for (int to = 0; to < options.nodes; ++to) {
        if (from == to) continue;
        SCOPED_TRACE(testing::Message() << "from " << from << " to " << to);
        ++options.seed;
        SmallWorld ring(options);
        ring.Run(static_cast<int64_t>(options.seed * 137 % 500));  // anywhere between two pings
        play(&ring, from, to);
      }
    }
  }
  static void Strike(SmallWorld* ring, int from, int to) {
    Network* const network = &ring->world.network();
    switch (std::get<Damage>(GetParam())) {
      case Damage::kBothWays: network->Cut(to, from, FaultKind::kTwoWayCut); [[fallthrough]];
      case Damage::kOneWay: return network->Cut(from, to, FaultKind::kOneWayCut);
      case Damage::kOneWayButDialsPass: return network->Cut(from, to, FaultKind::kOneWayCut, true);
      case Damage::kSilentConnections: return network->Silence(from, to);
    }
  }
};
INSTANTIATE_TEST_SUITE_P(NodesAndDamage, BadLink,
                         testing::Combine(testing::Values(3, 5),
                                          testing::Values(Damage::kBothWays, Damage::kOneWay,
                                                          Damage::kOneWayButDialsPass,
                                                          Damage::kSilentConnections)));

// All keys share a slot. So the pairs of nodes cover all places in its preference list.
TEST_P(BadLink, MakesNoSecondHomeAndStopsNoNode) {
  ForEachLink([](SmallWorld* ring, int from, int to) {
    Rivals rivals(ring);
    rivals.Play(200);
    const int64_t cut_us = ring->world.now_us();
    Strike(ring, from, to);
    rivals.Play(7000);
    ring->world.network().Heal();
    rivals.Play(3000);
    rivals.Finish();
    EXPECT_EQ(rivals.twice(), 0);
    // A program may fail only if it went into the link before that was known to be bad.
    EXPECT_LT(rivals.last_failed_us(), cut_us + 600 * kMs) << cut_us;
    EXPECT_EQ(ring->world.Unreached(), std::nullopt);
  });
}

TEST_P(BadLink, MakesNoSecondHomeIfItFailsWhileTheRingIsIdle) {
  ForEachLink([](SmallWorld* ring, int from, int to) {
    Strike(ring, from, to);
    ring->Run(2000 + 450 * from + 90 * to);  // about when the nodes take each other for down
    Rivals rivals(ring);
    rivals.Play(2000);
    rivals.Finish();
    EXPECT_EQ(rivals.twice(), 0);
  });
}

TEST_P(BadLink, MakesNoSecondHomeIfOneOfItsNodesRestarts) {
  ForEachLink([](SmallWorld* ring, int from, int to) {
    Strike(ring, from, to);
    ring->Run(5000);
    ring->world.Crash(from, Loss::kNothing);
    ring->Run(1000 + 170 * to);
    ring->world.Start(from);
    Rivals rivals(ring);
    rivals.Play(5000);
    ring->world.network().Heal();
    rivals.Play(3000);
    rivals.Finish();
    EXPECT_EQ(rivals.twice(), 0);
  });
}

TEST_P(BadLink, LeavesNoWaitingClientWithoutItsElement) {
  ForEachLink([](SmallWorld* ring, int from, int to) {
    const Key key{0, "queue"};
    const int nodes = ring->world.size();
    for (int node = 0; node < nodes; ++node) {
      ring->Begin(node, {0, MakeProgram(key, {"blpop", key.bytes, "0"}, true)});
    }
    ring->Run(100);
    Strike(ring, from, to);
    ring->Run(5000);
    for (int node = 0; node < nodes; ++node) {
      ring->Begin(node, {0, MakeProgram(key, {"rpush", key.bytes, "job" + std::to_string(node)})});
    }
    ring->Run(3000);
    std::multiset<std::string> popped;
    for (const auto& [id, answer] : ring->Take()) {
      const std::string reply = ReplyOf(answer).value_or("");
      if (reply.starts_with("job")) popped.insert(reply);
    }
    for (int node = 0; node < nodes; ++node) {
      EXPECT_EQ(popped.count("job" + std::to_string(node)), 1) << node;
    }
  });
}

// This shows that Rivals notices a second home.
TEST(APartitionWithoutQuorums, MakesASecondHome) {
  WorldOptions options = RingOf(3);
  options.settings.r = options.settings.w = 1;
  SmallWorld ring(options);
  const std::vector<int> list = ListOf(ring.world, Rivals::Counter());
  for (const int other : {list[1], list[2]}) {
    ring.world.network().Cut(list[0], other, FaultKind::kOneWayCut);
    ring.world.network().Cut(other, list[0], FaultKind::kOneWayCut);
  }
  Rivals rivals(&ring);
  rivals.Play(5000);
  EXPECT_GT(rivals.twice(), 0);
}

// The links return one by one, so the node has a quorum again before it hears the other home.
TEST(EndOfAPartition, MakesNoSecondHomeOfTheNodeThatWasAlone) {
  WorldOptions options = RingOf(3);
  for (int round = 0; round < 18; ++round) {
    SCOPED_TRACE(round);
    ++options.seed;
    SmallWorld ring(options);
    Network& network = ring.world.network();
    const int alone = round % 3;
    const int late = (alone + 1 + round / 3 % 2) % 3;
    const auto cut = [&](int other) {
      network.Cut(alone, other, FaultKind::kTwoWayCut);
      network.Cut(other, alone, FaultKind::kTwoWayCut);
    };
    cut(late);
    cut(3 - alone - late);
    ring.Run(4000 + round * 137 % 500);
    Rivals rivals(&ring);
    rivals.Play(1000);
    network.Heal();
    cut(late);
    rivals.Play(round / 6 * int64_t{700});
    network.Heal();
    rivals.Play(2000);
    const int64_t healed_us = ring.world.now_us();
    rivals.Play(1000);
    rivals.Finish();
    EXPECT_EQ(rivals.twice(), 0);
    EXPECT_LT(rivals.last_failed_us(), healed_us);
    EXPECT_FALSE(ring.world.node(alone).status().VitalsOf(World::IdOf(alone)).catches_up);
  }
}

// For a moment the node takes all peers for down, while they hear it. It may have writes under way.
TEST(EndOfAPartition, MakesNoSecondHomeOfANodeThatOnlyLostItsConnections) {
  WorldOptions options = RingOf(3);
  for (size_t round = 0; round < 100; ++round) {
    ++options.seed;
    SmallWorld ring(options);
    const int node = ListOf(ring.world, Rivals::Counter())[round % 5 == 0 ? 1 : 0];
    Rivals rivals(&ring);
    rivals.Play(10, 1);
    for (const int step : {1, 2}) {
      ring.world.network().HangUp(ring.world.now_us(), node, (node + step) % 3);
    }
    rivals.Play(40, 1);
    rivals.Play(1000);
    rivals.Finish();
    EXPECT_EQ(rivals.twice(), 0) << round;
    EXPECT_EQ(rivals.last_failed_us(), 0) << round;
  }
}

class LostHome : public testing::TestWithParam<int> {
 protected:
  // How long the slot's last node waits for its first INCR after the home's end.
  int64_t OutageUs(bool is_silent) {
    SmallWorld ring(RingOf(GetParam()));
    const std::vector<int> list = ListOf(ring.world, key_);
    CHECK(Incr(&ring, list.back()) == "1");
    if (is_silent) {
      ring.world.Move(list[0]);
    } else {
      ring.world.Crash(list[0], Loss::kNothing);
    }
    const int64_t ended_us = ring.world.now_us();
    EXPECT_EQ(Incr(&ring, list.back()), "2");
    return ring.world.now_us() - ended_us;
  }
  std::optional<std::string> Incr(SmallWorld* ring, int node) {
    return ReplyOf(ring->Ask(node, {0, MakeProgram(key_, {"incr", key_.bytes})}));
  }

  const Key key_ = {0, "key"};
};
INSTANTIATE_TEST_SUITE_P(Nodes, LostHome, testing::Values(3, 5));

// Asking the peers adds two round trips at most. The INCR itself takes three. A silent home costs
// the coordinator one timeout, and the next node half of one.
TEST_P(LostHome, IsReplacedSoon) {
  const int64_t round_trip_us = 2 * WorldOptions().max_latency_us;
  EXPECT_LE(OutageUs(false), 5 * round_trip_us);
  EXPECT_LE(OutageUs(true), NodeOptions().replica_timeout_ms * 1600);
}

TEST_P(LostHome, IsReplacedOnTheOtherSideOfAPartition) {
  WorldOptions options = RingOf(GetParam());
  // The smaller side of a ring of three is one node.
  if (GetParam() == 3) options.settings.r = options.settings.w = 1;
  SmallWorld ring(options);
  ASSERT_EQ(Incr(&ring, 0), "1");
  ring.Run(100);
  const std::vector<int> list = ListOf(ring.world, key_);
  const auto is_with_home = [&](int node) {
    return node == list[0] || (GetParam() == 5 && node == list[1]);
  };
  for (const int from : list) {
    for (const int to : list) {
      if (is_with_home(from) == is_with_home(to)) continue;
      ring.world.network().Cut(from, to, FaultKind::kTwoWayCut);
    }
  }
  ring.Run(4000);
  std::map<bool, int> counted;
  for (const int node : list) {
    EXPECT_EQ(Incr(&ring, node), std::to_string(1 + ++counted[is_with_home(node)])) << node;
  }
}

}  // namespace
}  // namespace cartwheel::sim
