#include "tests/simulation/races/conflicts.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace cartwheel::sim::races {
namespace {

Request Answered(Words words, Texts replies) {
  return {.commands = {std::move(words)}, .ended = 1, .replies = std::move(replies)};
}

std::string ConflictIn(const std::vector<Request>& history) {
  return FindConflict(history).value_or("none");
}

TEST(Conflicts, ACounterRepeatsAndLosesNoNumber) {
  const Request first = Answered({"incr", "k"}, {"1"});
  const Request unknown{.commands = {{"incr", "k"}}};
  const auto get = [](const char* count) { return Answered({"get", "k"}, {count}); };
  EXPECT_EQ(ConflictIn({first, unknown, get("1")}), "none");
  EXPECT_EQ(ConflictIn({first, unknown, get("2")}), "none");
  EXPECT_EQ(ConflictIn({first, unknown, get("3")}), "an increment has run twice");
  EXPECT_EQ(ConflictIn({first, get("(nil)")}), "an increment is lost");
  EXPECT_EQ(ConflictIn({first, first, get("2")}), "a number is drawn twice");
}

TEST(Conflicts, ALockHasOneHolder) {
  const Request won = Answered({"set", "k", "1", "nx"}, {"OK"});
  const Request held = Answered({"get", "k"}, {"1"});
  EXPECT_EQ(ConflictIn({won, Answered({"set", "k", "2", "nx"}, {"(nil)"}), held}), "none");
  EXPECT_EQ(ConflictIn({won, won, held}), "a lock is granted twice");
  EXPECT_EQ(ConflictIn({won, Answered({"get", "k"}, {"(nil)"})}), "a lock is lost");
}

TEST(Conflicts, AJobIsGivenOnce) {
  const Request push = Answered({"rpush", "k", "a"}, {"1"});
  const Request pop = Answered({"lpop", "k"}, {"a"});
  const Request empty = Answered({"lrange", "k"}, {});
  EXPECT_EQ(ConflictIn({push, pop, empty}), "none");
  EXPECT_EQ(ConflictIn({push, {.commands = {{"lpop", "k"}}}, empty}), "none");
  EXPECT_EQ(ConflictIn({push, empty}), "a job is lost");
  EXPECT_EQ(ConflictIn({push, pop, Answered({"lrange", "k"}, {"a"})}), "a job is given twice");
}

}  // namespace
}  // namespace cartwheel::sim::races
