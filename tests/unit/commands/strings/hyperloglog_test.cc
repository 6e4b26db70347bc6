#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "commands/strings/hyperloglog_union.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

const std::string kNoHyperLogLog =
    ErrorLine("WRONGTYPE Key is not a valid HyperLogLog string value.");
const std::string kCorrupted = ErrorLine("INVALIDOBJ Corrupted HLL object detected");

std::string With(const std::vector<std::string>& elements, bool dense = false) {
  HllRegisters registers{};
  for (const std::string& element : elements) Raise(&registers, MarkOf(element));
  return EncodeHyperLogLog(registers, dense, kSettings.values.hll_sparse_max_bytes, StaleCount(0));
}

TEST(HyperLogLogProgramsTest, AddMakesOneAndSaysWhetherItChanged) {
  const Effect fresh = Apply({"pfadd", "k"}, {});
  Expect(fresh, Number(1), One(With({})));
  const Effect added = Apply({"pfadd", "k", "a", "b"}, Holding(fresh.bytes(), kWall + 9));
  Expect(added, Number(1), One(With({"a", "b"}), kWall + 9));
  Expect(Apply({"pfadd", "k", "b"}, Holding(added.bytes())), Number(0), kLeft);
}

TEST(HyperLogLogProgramsTest, ASparseOneIsBoundedByTheSetting) {
  for (const uint64_t most : {3000, 20}) {
    KeyRunner runner({{"k", Holding(With({"a"}))}});
    runner.settings.values.hll_sparse_max_bytes = most;
    EXPECT_EQ(runner.Run({"pfadd", "k", "b"}), Number(1));
    EXPECT_EQ(IsDense(runner.WrittenTo("k")->front().bytes), most == 20);
  }
}

TEST(HyperLogLogProgramsTest, CountIsKeptUntilSomethingIsAdded) {
  const Effect counted = Apply({"pfcount", "k"}, Holding(With({"a", "b", "c"}), kWall + 9));
  EXPECT_EQ(counted.reply, Number(3));
  EXPECT_EQ(counted.written->front().expires_at_ms, kWall + 9);
  EXPECT_EQ(KeptCount(counted.bytes()), 3U);
  Expect(Apply({"pfcount", "k"}, Holding(counted.bytes())), Number(3), kLeft);
  const Effect added = Apply({"pfadd", "k", "d"}, Holding(counted.bytes()));
  EXPECT_EQ(KeptCount(added.bytes()), std::nullopt);
  EXPECT_EQ(Apply({"pfcount", "k"}, Holding(added.bytes())).reply, Number(4));
  Expect(Apply({"pfcount", "k"}, {}), Number(0), kLeft);
}

TEST(HyperLogLogProgramsTest, VersionsAreTakenTogether) {
  const Object both = Siblings(With({"a", "b"}), With({"b", "c"}, true));
  const Effect counted = Apply({"pfcount", "k"}, both);
  EXPECT_EQ(counted.reply, Number(3));
  EXPECT_TRUE(IsDense(counted.bytes()));
  const Effect added = Apply({"pfadd", "k", "d"}, both);
  EXPECT_EQ(Apply({"pfcount", "k"}, Holding(added.bytes())).reply, Number(4));
  Expect(Apply({"pfadd", "k", "a", "c"}, both), Number(0), kLeft);
}

TEST(HyperLogLogProgramsTest, AKeptCountIsNotThatOfSeveralVersions) {
  std::string newer = With({"b", "c"});
  KeepCount(&newer, 2);
  EXPECT_EQ(Apply({"pfcount", "k"}, Siblings(With({"a", "b"}), newer)).reply, Number(3));
}

TEST(HyperLogLogProgramsTest, OlderVersionsThatAreNoneAreLeftOut) {
  EXPECT_EQ(Apply({"pfcount", "k"}, Siblings("text", With({"a"}))).reply, Number(1));
  const std::string damaged = With({"x", "y"}) + "more";
  EXPECT_EQ(Apply({"pfcount", "k"}, Siblings(damaged, With({"a"}))).reply, Number(1));
  Expect(Apply({"pfcount", "k"}, Siblings(With({"a"}), "text")), kNoHyperLogLog, kLeft);
}

TEST(HyperLogLogProgramsTest, MergeAddsToTheDestination) {
  const auto merge = [](const Object& to, const std::string& from) {
    KeyRunner runner({{"k", to}, {"from", Holding(from)}});
    EXPECT_EQ(runner.Run({"pfmerge", "k", "from"}), kOk);
    EXPECT_EQ(runner.WrittenTo("from"), kLeft);
    return runner.WrittenTo("k");
  };
  const std::string two = With({"b", "c"});
  EXPECT_EQ(merge(Holding(With({"a", "b"}), kWall + 9), two),
            One(With({"a", "b", "c"}), kWall + 9));
  EXPECT_EQ(merge({}, two), One(two));
  EXPECT_EQ(merge(Holding(With({"a"}, true)), two), One(With({"a", "b", "c"}, true)));
  EXPECT_TRUE(IsDense(merge({}, With({"b", "c"}, true))->front().bytes));
}

TEST(HyperLogLogProgramsTest, ToDenseKeepsTheCount) {
  std::string value = With({"a", "b"});
  KeepCount(&value, 2);
  const Effect dense = Apply({"pfdebug", "todense", "k"}, Holding(value));
  EXPECT_EQ(dense.reply, Number(1));
  EXPECT_TRUE(IsDense(dense.bytes()));
  EXPECT_EQ(KeptCount(dense.bytes()), 2U);
  Expect(Apply({"pfdebug", "todense", "k"}, Holding(dense.bytes())), Number(0), kLeft);
  Expect(Apply({"pfdebug", "todense", "k"}, {}), ErrorLine("ERR The specified key does not exist"),
         kLeft);
}

TEST(HyperLogLogProgramsTest, AnotherValueOrADamagedOneIsAnError) {
  const std::string damaged = With({"a"}) + "more";
  const std::vector<Words> calls = {
      {"pfadd", "k", "a"}, {"pfmerge", "k"}, {"pfcount", "k"}, {"pfdebug", "todense", "k"}};
  for (const Words& words : calls) {
    Expect(Apply(words, Holding("text")), kNoHyperLogLog, kLeft);
    Expect(Apply(words, Holding(damaged)), kCorrupted, kLeft);
  }
}

}  // namespace
}  // namespace cartwheel
