// A write's third copy waits for company, but no client waits long for it.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/search/reference.h"
#include "tests/simulation/situations/home_and_witnesses.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class LazyCopies : public HomeAndWitnesses {
 protected:
  LazyCopies() : HomeAndWitnesses(NearNodes()) { ring_.Run(5000); }

  static WorldOptions NearNodes() {
    WorldOptions options;
    options.nodes = 3;
    options.sync = SyncPolicy::kEverySecond;
    options.max_latency_us = 300;
    options.runs_in_four = 4;  // only the SETs of runs have lazy copies
    return options;
  }
  int64_t TimeOfIncrUs() {
    const int64_t began_us = ring_.world.now_us();
    const Answer answer = ring_.Ask(home_, {0, MakeProgram(key_, {"incr", "key"})});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
    return ring_.world.now_us() - began_us;
  }
  // When the peers get the round of an INCR.
  std::vector<int64_t> ArrivalsOfVotes() {
    std::vector<int64_t> arrivals;
    ring_.world.set_tamper([&](Delivery* delivery) {
      if (delivery->Is(VoteRequest::kType)) arrivals.push_back(ring_.world.now_us());
    });
    EXPECT_LE(TimeOfIncrUs(), 2 * kMs);
    ring_.Run(37);
    ring_.world.set_tamper({});
    return arrivals;
  }
};

TEST_F(LazyCopies, TheThirdReplicaIsAtMostTenMillisecondsBehind) {
  int64_t longest_us = 0;
  for (int round = 0; round < 20; ++round) {
    const std::vector<int64_t> arrivals = ArrivalsOfVotes();
    ASSERT_EQ(arrivals.size(), 2U);
    longest_us = std::max(longest_us, arrivals[1] - arrivals[0]);
  }
  EXPECT_GT(longest_us, 2 * kMs);
  EXPECT_LT(longest_us, 10 * kMs);
}

TEST_F(LazyCopies, APeerThatHangsDelaysAWriteOnlyBriefly) {
  for (const int peer : {asked_, 3 - home_ - asked_}) {
    ring_.world.Pause(peer, ring_.world.now_us() + 2000 * kMs);
    for (int round = 0; round < 100; ++round) EXPECT_LT(TimeOfIncrUs(), 15 * kMs);
    ring_.Run(20'000);
  }
}

// One replica of each partition counts its documents for the scores.
TEST_F(LazyCopies, NoCopyWaitsWhileAnIndexExists) {
  ring_.Ask(home_, {0, CreationOfIndex(key_.db, false)});
  ring_.Run(3000);
  for (int round = 0; round < 20; ++round) {
    const std::vector<int64_t> arrivals = ArrivalsOfVotes();
    ASSERT_EQ(arrivals.size(), 2U);
    EXPECT_LT(arrivals[1] - arrivals[0], kMs);
  }
}

TEST_F(LazyCopies, ACountHasEveryAcknowledgedKey) {
  uint64_t keys = 0;
  for (int round = 0; round < 30; ++round) {
    for (int node = 0; node < 3; ++node) {
      const Key key = {key_.db, std::to_string(++keys)};
      ring_.Ask(node, {0, PutOperation{key, std::nullopt, Kind::kValue, "value"}});
    }
    const CountOperation count{.db = key_.db, .for_info = round % 2 == 0};
    EXPECT_EQ(std::get<CountAnswer>(ring_.Ask(round % 3, {0, count}).result).keys, keys);
  }
}

TEST_F(LazyCopies, ACountWaitsForTheCopiesOnASlowLink) {
  Network& network = ring_.world.network();
  network.KeepOrder();
  for (const int node : {1, 2}) network.Clog(node, 3 - node, ring_.world.now_us() + 80 * kMs);
  for (const int node : {1, 2}) {
    const Key key = {key_.db, std::to_string(node)};
    ring_.Ask(node, {0, PutOperation{key, std::nullopt, Kind::kValue, "value"}});
  }
  EXPECT_EQ(std::get<CountAnswer>(ring_.Ask(0, {0, CountOperation{key_.db}}).result).keys, 2U);
}

TEST_F(LazyCopies, ALostPongDelaysACountOnlyOnce) {
  ASSERT_EQ(Ask({"incr", "key"}), "1");
  Lose(Pong::kType);
  for (const int64_t most_us : {NodeOptions().replica_timeout_ms * kMs / 2, 3 * kMs}) {
    const int64_t began_us = ring_.world.now_us();
    const Answer counted = ring_.Ask(asked_, {0, CountOperation{key_.db}});
    EXPECT_EQ(std::get<CountAnswer>(counted.result).keys, 1U);
    EXPECT_LT(ring_.world.now_us() - began_us, most_us);
  }
}

TEST_F(LazyCopies, APopThatFindsWorkIsKeptAsAnyOther) {
  ASSERT_EQ(Ask({"rpush", "key", "a", "b"}), "2");
  EXPECT_EQ(Ask({"blpop", "key", "0"}), "a");
  Lose(ProgramResponse::kType);
  Begin({"blpop", "key", "0"});
  ring_.world.Crash(asked_, Loss::kNothing);
  Lose(0);
  ring_.world.Start(asked_);
  ring_.Run(10'000);
  EXPECT_EQ(Ask({"lrange", "key", "0", "-1"}), "b");
}

}  // namespace
}  // namespace cartwheel::sim
