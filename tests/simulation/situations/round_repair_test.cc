// A round that finds a replica behind sends it the whole collection.
#include <gtest/gtest.h>

#include <string_view>
#include <vector>

#include "storage/record.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {
namespace {

class RoundRepair : public testing::Test {
 protected:
  static WorldOptions Options() {
    WorldOptions options;
    options.nodes = 3;
    options.anti_entropy = false;
    return options;
  }

  void Run(const std::vector<std::string_view>& words, uint8_t r, uint8_t w) {
    ProgramOperation program = MakeProgram(key_, words);
    program.r = r;
    program.w = w;
    const Answer answer = ring_.Ask(home_, {0, std::move(program)});
    EXPECT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
    ring_.Run(20);
  }
  void RunOnlyAtHome(const std::vector<std::string_view>& words) {
    Swallow(true);
    Run(words, 1, 1);
    Swallow(false);
    EXPECT_NE(VersionAt(home_), VersionAt(home_ + 1));
  }
  void ExpectEqualReplicas() {
    for (const int step : {1, 2}) EXPECT_EQ(VersionAt(home_), VersionAt(home_ + step));
  }

 private:
  void Swallow(bool on) {
    for (const int step : {1, 2}) ring_.world.network().Swallow(home_, (home_ + step) % 3, on);
  }
  uint64_t VersionAt(int node) const {
    return ParseRecord(ring_.world.engine(node % 3).Written(position_))->version_hash;
  }

  SmallWorld ring_{Options()};
  const Key key_ = {0, "k"};
  const Position position_ = PositionOf(key_.db, key_.bytes, ring_.world.keys());
  const int home_ =
      ring_.world.IndexOf(ring_.world.node(0).cluster().ring().Replicas(position_.slot)[0]);
};

TEST_F(RoundRepair, AnAcknowledgedWriteBringsTheEventsBeforeIt) {
  Run({"sadd", "k", "a"}, 2, 2);
  RunOnlyAtHome({"sadd", "k", "b"});
  Run({"sadd", "k", "c"}, 2, 2);
  ExpectEqualReplicas();
}

TEST_F(RoundRepair, AGroupsMoveDoesSoEvenIfOneReplicaIsEnoughToRead) {
  const std::vector<std::string_view> read = {"xreadgroup", "GROUP",   "g", "c", "COUNT",
                                              "1",          "STREAMS", "k", ">"};
  for (int i = 0; i < 2; ++i) Run({"xadd", "k", "*", "f", "v"}, 2, 2);
  Run({"xgroup|create", "CREATE", "k", "g", "0"}, 2, 2);
  RunOnlyAtHome(read);
  Run(read, 1, 2);
  ExpectEqualReplicas();
}

}  // namespace
}  // namespace cartwheel::sim
