// Counters without cuts, as releases up to 0.2.0 have stored them. Today's writes and merges must
// keep their meaning.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "storage/successor.h"
#include "tests/unit/cluster/replica/side.h"
#include "tests/unit/formats/old_objects.h"

namespace cartwheel {
namespace {

class CountersWithoutCuts : public testing::Test {
 protected:
  using Listed = std::vector<std::string>;

  void Begin(const Object& stored) {
    ASSERT_FALSE(HasLevel2Form(stored));
    a_.Merge(stored);
    b_.Merge(stored);
  }
  // The second side writes later.
  void Apart(const Side::Command& first, const Side::Command& second) {
    a_.wall_ms = b_.wall_ms += 10;
    a_(first);
    a_.wall_ms = b_.wall_ms += 10;
    b_(second);
    Meet(&a_, &b_);
    EXPECT_EQ(VersionHash({}, a_.Stored()), VersionHash({}, b_.Stored()));
  }

  Side a_{1};
  Side b_{2};
};

// One side has counted from 100 to 101, and the other has set 7.
TEST_F(CountersWithoutCuts, StayASiblingOfASet) {
  Side one(1, 1);
  Side other(2, 1);
  one({"incrby", "k", "100"});
  Meet(&one, &other);
  one.wall_ms += 1;
  one({"incr", "k"});
  other.wall_ms += 2;
  other({"set", "k", "7"});
  Meet(&one, &other);
  Begin(OldObjects("counter_beside_set").Get("both", one.Stored()));
  EXPECT_EQ(a_.Values(), (Listed{"7", "101"}));
  Apart({"expire", "k", "60"}, {"expire", "k", "60"});
  EXPECT_EQ(a_.Values(), (Listed{"7", "101"}));
  Apart({"incr", "k"}, {"incr", "k"});
  EXPECT_EQ(a_.Values(), Listed{"9"});
}

TEST_F(CountersWithoutCuts, AreCollectedOnce) {
  Side one(1, 1);
  one({"incrby", "k", "100"});
  Begin(OldObjects("counter").Get("hundred", one.Stored()));
  Apart({"getdel", "k"}, {"incr", "k"});
  EXPECT_EQ(a_.Get(), "1");
}

// The replicas had not met when they stopped: one had counted 1, and the other 100. The name says
// what both had before.
TEST(CountersWithoutCutsOfTwoSides, LoseNoIncrement) {
  OldObjects old("counters_apart");
  using Commands = std::vector<Side::Command>;
  for (const auto& [past, before] : std::vector<std::pair<std::string, Commands>>{
           {"nothing", {}},
           {"set", {{"set", "k", "0"}}},
           {"zero", {{"incrby", "k", "0"}}},
           {"tombstone", {{"incr", "k"}, {"del", "k"}}}}) {
    Side one(1, 1);
    Side other(2, 1);
    for (const Side::Command& command : before) one(command);
    Meet(&one, &other);
    one({"incrby", "k", "1"});
    other({"incrby", "k", "100"});
    Side early(1);
    Side late(2);
    early.Merge(old.Get(past + ".one", one.Stored()));
    late.Merge(old.Get(past + ".hundred", other.Stored()));
    early({"incrby", "k", "10"});
    early.Merge(late.Stored());
    late({"incrby", "k", "1000"});
    early({"incrby", "k", "10000"});
    Meet(&early, &late);
    EXPECT_EQ(late.Get(), "11111") << past;
    EXPECT_EQ(early.Values(), std::vector<std::string>{"11111"}) << past;
  }
}

}  // namespace
}  // namespace cartwheel
