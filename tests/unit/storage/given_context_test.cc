#include "storage/given_context.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>

namespace cartwheel {
namespace {

// A key at its only minter.
class GivenContextTest : public testing::Test {
 protected:
  // Returns the put's answer.
  CausalContext PutWith(CausalContext given, Kind kind = Kind::kValue, int64_t expires_at_ms = 0) {
    Sibling put;
    put.time = put.operation = ++puts_;
    put.dot = {{1, 5}, puts_};
    put.kind = kind;
    put.expires_at_ms = expires_at_ms;
    CausalContext covered = given;
    CoverOldestDead(object_, kView, &covered);
    PutInto(&object_, covered, std::move(put));
    const bool spreads_all = NeedsShorterContext(object_, puts_, given);
    AddPutTo(spreads_all ? object_ : DeltaOf(covered, *object_.Find(puts_)), puts_, &given);
    return given;
  }

  static constexpr View kView{1000, 0};
  Object object_;
  uint64_t puts_ = 0;
};

TEST_F(GivenContextTest, DeadVersionsStayUpToTheirBound) {
  PutWith({});
  for (size_t carts = 1; carts < 3 * kMostDeadSiblings; ++carts) {
    PutWith(PutWith({}), Kind::kTombstone);
    ASSERT_EQ(object_.siblings.size(), 1 + std::min(carts, kMostDeadSiblings));
  }
  EXPECT_NE(object_.Find(1), nullptr) << "the live version stays";
}

TEST_F(GivenContextTest, AReusedAnswerStaysShortAndCoversNoOtherLiveVersion) {
  std::array<CausalContext, 2> devices;
  for (size_t turn = 0; turn < 1000; ++turn) {
    CausalContext& context = devices[turn % 2];
    context = PutWith(context);
    ASSERT_LE(context.size(), 20U);
    ASSERT_EQ(object_.siblings.size(), turn == 0 ? 1 : 2);
    for (const Sibling& version : object_.siblings)
      ASSERT_EQ(context.Contains(version.dot), version.operation == puts_);
  }
}

// Node 2 has run EXPIRE twice. Another site may still have only the first copy.
TEST_F(GivenContextTest, AShorterAnswerCoversNoEarlierCopyOfAnotherVersion) {
  CausalContext gappy;
  for (int turn = 0; turn < 40; ++turn) {
    PutWith(object_.context);
    if (turn % 2 == 0) gappy.Add({{1, 5}, puts_});
  }
  Sibling& copy = object_.siblings.front();
  const Origin origin = copy.OwnOrigin();
  copy.origin = origin;
  copy.dot = {{2, 5}, 2};
  object_.context.AddRun({{2, 5}, 1, 2});
  const CausalContext answer = PutWith(gappy);
  EXPECT_LE(answer.size(), 2U);
  EXPECT_FALSE(answer.Contains({{2, 5}, 1}));
  EXPECT_FALSE(answer.Contains(origin.dot));
}

TEST_F(GivenContextTest, IsCurrentUntilAnyWrite) {
  EXPECT_TRUE(IsCurrent(object_, {}, kView));
  const CausalContext first = PutWith({});
  EXPECT_TRUE(IsCurrent(object_, first, kView));
  EXPECT_FALSE(IsCurrent(object_, {}, kView));
  PutWith(first, Kind::kTombstone);
  EXPECT_FALSE(IsCurrent(object_, first, kView));
  EXPECT_TRUE(IsCurrent(object_, {}, kView));
  EXPECT_FALSE(IsCurrent({}, first, kView)) << "the tombstone is gone";
}

TEST_F(GivenContextTest, AContextThatIsNewerThanTheCopyIsNotCurrent) {
  CausalContext newer = PutWith({});
  newer.Add({{2, 5}, 1});
  EXPECT_FALSE(IsCurrent(object_, newer, kView));
}

TEST_F(GivenContextTest, ARepeatedPutKeepsTheExpiryOfItsFirstTry) {
  const CausalContext read = PutWith({}, Kind::kValue, 2000);
  PutWith(read, Kind::kValue, 2000);
  object_.siblings.front().bytes = std::string("v");
  PutWith({}, Kind::kValue, 3000);
  EXPECT_EQ(ExpiryToKeep(object_, read, "v", kView), 2000);
  EXPECT_EQ(ExpiryToKeep(object_, read, "another client's merge", kView), 3000);
  EXPECT_EQ(ExpiryToKeep(object_, {}, "v", kView), 0);
}

TEST_F(GivenContextTest, KeepsTheLatestExpiryOfTheCoveredVersions) {
  const CausalContext early = PutWith({}, Kind::kValue, 2000);
  PutWith({}, Kind::kValue, 3000);
  EXPECT_EQ(ExpiryToKeep(object_, early, "v", kView), 2000);
  EXPECT_EQ(ExpiryToKeep(object_, object_.context, "v", kView), 3000);
  PutWith({});
  EXPECT_EQ(ExpiryToKeep(object_, object_.context, "v", kView), 0);
}

}  // namespace
}  // namespace cartwheel
