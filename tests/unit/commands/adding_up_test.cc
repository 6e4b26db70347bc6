// The data that INCR and similar commands leave for other nodes. With it, numbers add up when two
// sides of a network partition meet (storage/counter/counter.h).
#include <gtest/gtest.h>

#include <string>

#include "storage/shown.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// A counter whose base is the SET that key_runner.h holds.
const Counter kOnSet{.base = 1};

// A key "k" and its state after some commands.
struct NumberRunner : KeyRunner {
  explicit NumberRunner(const Object& object) : KeyRunner({{"k", object}, {"other", {}}}) {}
  const SiblingCopy& Left(std::string_view key = "k") {
    return workspace().Find({0, key})->versions.at(0);
  }
};

TEST(AddingUpTest, AnIncrCountsOnFromWhatItFound) {
  NumberRunner run(Holding("5", kWall + 9));
  EXPECT_EQ(run.Run({"incr", "k"}), Number(6));
  EXPECT_EQ(run.Run({"decrby", "k", "10"}), Number(-4));
  EXPECT_EQ(run.Run({"incrbyfloat", "k", "1e-1"}), Bulk("-3.9"));
  EXPECT_EQ(run.Left().counter, kOnSet);
  EXPECT_EQ(FormatAmount(run.Left().added), "-8.9") << "of all commands of one run";
}

TEST(AddingUpTest, ANumberThatBeginsHasNoPlainWriteAsItsBase) {
  NumberRunner nothing({});
  EXPECT_EQ(nothing.Run({"incr", "k"}), Number(1));
  EXPECT_EQ(nothing.Left().counter, Counter{.base = 0});
  NumberRunner ended(Holding("5", kWall));
  EXPECT_EQ(ended.Run({"incr", "k"}), Number(1));
  EXPECT_EQ(ended.Left().counter, Counter{.base = kWall}) << "the one before has ended then";
}

TEST(AddingUpTest, APlainWriteOfTheSameRunIsTheBase) {
  NumberRunner run(Holding("5"));
  run.Run({"set", "k", "7"});
  EXPECT_EQ(run.Run({"incr", "k"}), Number(8));
  EXPECT_FALSE(run.Left().counter);
  run.Run({"getdel", "k"});
  EXPECT_EQ(run.Run({"incr", "k"}), Number(1));
  EXPECT_FALSE(run.Left().counter);
}

TEST(AddingUpTest, AnotherExpiryKeepsTheBaseAndACopyBeginsAnew) {
  NumberRunner run(Holding("5"));
  run.Run({"incr", "k"});
  run.Run({"pexpireat", "k", std::to_string(kWall + 9)});
  run.Run({"persist", "k"});
  EXPECT_EQ(run.Left().counter, kOnSet);
  EXPECT_EQ(run.Left().added, AmountOf(1));
  run.Run({"rename", "k", "other"});
  EXPECT_FALSE(run.Left("other").counter);
}

TEST(AddingUpTest, IncrExAddsWhatItHasApplied) {
  NumberRunner run(Holding("5"));
  run.Run({"increx", "k", "byint", "10", "ubound", "8", "saturate", "px", "9"});
  EXPECT_EQ(run.Left().counter, kOnSet);
  EXPECT_EQ(run.Left().added, AmountOf(3));
}

TEST(AddingUpTest, ASumThatCannotBeAddedUpIsAPlainValue) {
  NumberRunner large(Holding("5"));
  large.Run({"incrbyfloat", "k", "1e20"});
  EXPECT_FALSE(large.Left().counter);
  NumberRunner least(Holding("-9223372036854775808"));
  least.Run({"incrby", "k", "9223372036854775807"});
  least.Run({"incrby", "k", "9223372036854775807"});
  EXPECT_FALSE(least.Left().counter) << "both together are out of range";
  EXPECT_EQ(least.Left().added, 0);
}

TEST(AddingUpTest, WatchNoticesWhatAnotherSideHasAdded) {
  Object object = Holding("5");
  object.siblings[0].counter = kOnSet;
  const uint64_t before = LiveVersion(object, kView);
  object.siblings[0].bytes = "6";
  EXPECT_NE(LiveVersion(object, kView), before);
}

}  // namespace
}  // namespace cartwheel
