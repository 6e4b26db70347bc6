#include "migration/json_sum.h"

#include <gtest/gtest.h>

#include <set>

namespace cartwheel {
namespace {

TEST(JsonSumTest, SpellingAndTheOrderOfMembersDoNotCount) {
  EXPECT_EQ(SumOfJson(R"({"a":[100.0,1.5,"\n/\u001f"],"b":{}})"),
            SumOfJson(R"({ "b": {}, "a": [1E2, 1.50, "\u000A\/\u001F"] })"));
}

TEST(JsonSumTest, OtherValuesHaveOtherSums) {
  std::set<uint64_t> sums;
  for (const char* text : {"[]", "{}", "[[]]", "[1,2]", "[2,1]", "[[1],2]", "1", R"("1")", "null",
                           R"({"a":1,"b":2})", R"({"a":2,"b":1})", R"({"a":"b"})", R"({"b":"a"})",
                           "9223372036854775807", "9223372036854775806", "[1", "[2"}) {
    EXPECT_TRUE(sums.insert(SumOfJson(text)).second) << text;
  }
}

}  // namespace
}  // namespace cartwheel
