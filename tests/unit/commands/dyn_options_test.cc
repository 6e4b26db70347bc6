#include "commands/siblings/dyn_options.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {
namespace {

Result<DynOptions> DynOptionsIn(const std::vector<std::string_view>& words) {
  return ParseDynOptions(words[0], words, {.n = 3, .sites = 2}, 1000);
}

std::string DynErrorIn(const std::vector<std::string_view>& words) {
  const auto options = DynOptionsIn(words);
  return options ? "" : options.error().message;
}

TEST(DynOptionsTest, APutTakesThemInAnyOrder) {
  const auto options =
      DynOptionsIn({"dyn.put", "k", "", "v", "W", "2", "ifcurrent", "PX", "5", "SITES", "2"});
  ASSERT_TRUE(options);
  EXPECT_EQ(options->w, 2);
  EXPECT_EQ(options->sites, 2);
  EXPECT_EQ(options->expires_at_ms, 1005);
  EXPECT_TRUE(options->if_current);
  EXPECT_FALSE(options->keeps_ttl);
}

TEST(DynOptionsTest, AQuorumFitsTheRing) {
  EXPECT_EQ(DynErrorIn({"dyn.del", "k", "", "W", "4"}), "ERR W must be between 1 and N=3");
  EXPECT_EQ(DynErrorIn({"dyn.get", "k", "R", "0"}), "ERR R must be between 1 and N=3");
  EXPECT_EQ(DynErrorIn({"dyn.get", "k", "R", "x"}), "ERR value is not an integer or out of range");
  EXPECT_EQ(DynErrorIn({"dyn.del", "k", "", "SITES", "3"}),
            "ERR SITES must be between 1 and the ring's 2");
}

TEST(DynOptionsTest, ThoseOfAnotherCommandAreWrong) {
  EXPECT_EQ(DynErrorIn({"dyn.get", "k", "PX", "5"}), "ERR syntax error");
  EXPECT_EQ(DynErrorIn({"dyn.get", "k", "R"}), "ERR syntax error");
  EXPECT_EQ(DynErrorIn({"dyn.get", "k", "IFCURRENT"}), "ERR syntax error");
  EXPECT_EQ(DynErrorIn({"dyn.del", "k", "", "KEEPTTL"}), "ERR syntax error");
  EXPECT_EQ(DynErrorIn({"dyn.put", "k", "", "v", "KEEPTTL", "EX", "5"}), "ERR syntax error");
}

}  // namespace
}  // namespace cartwheel
