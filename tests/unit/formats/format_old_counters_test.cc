// Counters without cuts, as releases up to 0.2.0 have stored them. Today's writes and merges must
// keep their meaning.
#include <gtest/gtest.h>

#include <string>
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
  Begin(OldObjects("counter_beside_set").Get("both"));
  EXPECT_EQ(a_.Values(), (Listed{"7", "101"}));
  Apart({"expire", "k", "60"}, {"expire", "k", "60"});
  EXPECT_EQ(a_.Values(), (Listed{"7", "101"}));
  Apart({"incr", "k"}, {"incr", "k"});
  EXPECT_EQ(a_.Values(), (Listed{"9", "101"}));
}

TEST_F(CountersWithoutCuts, AreCollectedOnce) {
  Begin(OldObjects("counter").Get("hundred"));
  Apart({"getdel", "k"}, {"incr", "k"});
  EXPECT_EQ(a_.Get(), "1");
}

// The replicas had not met when they stopped: one had counted 1, and the other 100. The name says
// what both had before.
TEST(CountersWithoutCutsOfTwoSides, LoseNoIncrement) {
  OldObjects old("counters_apart");
  for (const std::string past : {"nothing", "set", "zero", "tombstone"}) {
    Side early(1);
    Side late(2);
    early.Merge(old.Get(past + ".one"));
    late.Merge(old.Get(past + ".hundred"));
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
