// A command replaces only the versions that it builds on.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

Written Both(std::string shown, std::string hidden) {
  return Versions{{0, std::move(shown)}, {0, std::move(hidden)}};
}

TEST(HiddenSiblingsTest, StayBesideTheResult) {
  for (const auto& [line, result] :
       std::vector<std::pair<std::string_view, std::string>>{{"append k 0", "20"},
                                                             {"setrange k 0 3", "3"},
                                                             {"setbit k 7 1", "3"},
                                                             {"bitfield k incrby u8 0 1", "3"},
                                                             {"bitop or k k k", "2"},
                                                             {"incr k", "3"},
                                                             {"increx k byint 2", "4"},
                                                             {"set k 3 ifne 1", "3"},
                                                             {"set k 3 ifeq 2", "3"}}) {
    EXPECT_EQ(Apply(SplitAt(line, " "), Siblings("hidden", "2")).written, Both(result, "hidden"))
        << line;
    EXPECT_EQ(Apply(SplitAt(line, " "), Siblings("2", "2")).written, One(result)) << line;
  }
  EXPECT_EQ(Apply({"delex", "k", "ifeq", "2"}, Siblings("hidden", "2")).written, One("hidden"));
  EXPECT_EQ(Apply({"delex", "k", "ifne", "1"}, Siblings("1", "2")).written, One("1"));
}

TEST(HiddenSiblingsTest, AHyperLogLogTakesInOnlyItsKind) {
  const std::string log = Apply({"pfadd", "k", "a"}, {}).bytes();
  const Effect added = Apply({"pfadd", "k", "b"}, Siblings("text", log));
  EXPECT_EQ(added.written, Both(added.bytes(), "text"));
  Expect(Apply({"pfcount", "k"}, Siblings("text", log)), Number(1), kLeft);
}

TEST(HiddenSiblingsTest, TooManyRefuseANewValueButNoIncrement) {
  KeyRunner run({{"k", Siblings("1", "2")}});
  run.settings.siblings_max = 1;
  EXPECT_TRUE(run.Run({"append", "k", "0"}).starts_with("-TOOMANYSIBLINGS"));
  EXPECT_EQ(run.WrittenTo("k"), kLeft);
  EXPECT_EQ(run.Run({"incr", "k"}), Number(3));
}

TEST(HiddenSiblingsTest, GoAtLevel4) {
  KeyRunner run({{"k", Siblings("1", "2")}});
  run.settings.level = LevelOf(Feature::kKeptSiblings) - 1;
  run.Run({"append", "k", "0"});
  EXPECT_EQ(run.WrittenTo("k"), One("20"));
}

}  // namespace
}  // namespace cartwheel
