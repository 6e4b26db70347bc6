#include "tests/simulation/races/slot_history.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"

namespace cartwheel::sim::races {
namespace {

using Requests = std::vector<Request>;

// Semicolons part the commands, and blanks their words and the replies.
Request Asked(uint64_t began, uint64_t ended, std::string_view commands, std::string_view replies) {
  Request request{.commands = {}, .began = began, .ended = ended};
  for (const std::string_view command : SplitAt(commands, ";")) {
    const auto words = SplitAt(command, " ");
    request.commands.emplace_back(words.begin(), words.end());
  }
  for (const std::string_view reply : SplitAt(replies, " ")) request.replies.emplace_back(reply);
  return request;
}

TEST(SlotHistory, ALockIsGrantedOnce) {
  const Request first = Asked(1, 4, "set k a nx", "OK");
  EXPECT_TRUE(IsLinearizable(Requests{first, Asked(2, 3, "set k b nx", "(nil)")}));
  EXPECT_FALSE(IsLinearizable(Requests{first, Asked(2, 3, "set k b nx", "OK")}));
}

TEST(SlotHistory, ADeletedSessionStaysDeletedInEitherOrder) {
  Requests history{Asked(1, 2, "set k old", "OK"), Asked(3, 6, "del k", "1"),
                   Asked(4, 5, "set k new xx", "OK"), Asked(7, 8, "get k", "(nil)")};
  EXPECT_TRUE(IsLinearizable(history));
  history.back().replies = {"new"};
  EXPECT_FALSE(IsLinearizable(history));
}

TEST(SlotHistory, AReadDoesNotGoBackInTime) {
  Requests history{Asked(1, 9, "set k a", "OK"), Asked(2, 5, "get k", "a"),
                   Asked(4, 7, "get k", "(nil)")};
  EXPECT_TRUE(IsLinearizable(history));
  history.back().began = 6;
  EXPECT_FALSE(IsLinearizable(history));
}

TEST(SlotHistory, AnUnknownTransactionRunsWholeAndAtMostOnce) {
  const Request unknown = Asked(1, Request::kNever, "incr a; incr b", "");
  for (const auto& [seen, fits] : std::vector<std::pair<std::string_view, bool>>{
           {"(nil) (nil)", true}, {"1 1", true}, {"1 (nil)", false}, {"2 2", false}}) {
    EXPECT_EQ(IsLinearizable(Requests{unknown, Asked(2, 3, "get a; get b", seen)}), fits) << seen;
  }
}

TEST(SlotHistory, ASetRepeatsOnlyAsOftenAndAsLateAsItsVersionsAllow) {
  Requests history{Asked(1, 6, "set k a", "OK"), Asked(2, 3, "getdel k", "a"),
                   Asked(7, 8, "getdel k", "a")};
  EXPECT_FALSE(IsLinearizable(history));
  history[0].second_versions = 1;
  EXPECT_TRUE(IsLinearizable(history));
  history.push_back(Asked(9, 10, "get k", "a"));
  history[0].second_versions = 2;
  EXPECT_FALSE(IsLinearizable(history));
  history[0].twins = 1;
  EXPECT_TRUE(IsLinearizable(history));
}

TEST(SlotHistory, AJobIsPoppedOnce) {
  Requests history{Asked(1, 2, "rpush q 1; rpush q 2", "1 2"), Asked(3, 6, "lpop q", "2"),
                   Asked(4, 5, "lpop q", "1"), Asked(7, 8, "exists q", "0")};
  EXPECT_TRUE(IsLinearizable(history));
  history[1].replies = {"1"};
  EXPECT_FALSE(IsLinearizable(history));
}

}  // namespace
}  // namespace cartwheel::sim::races
