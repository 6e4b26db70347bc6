#include "storage/conflict.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "storage/due.h"
#include "tests/unit/storage/counting.h"

namespace cartwheel {
namespace {

// Two nodes have each written the key, and have not heard of each other.
Object WrittenTwice(std::string left, std::string right) {
  Object object = DeltaOf({}, Plain({}, {{1, 5}, 1}, std::move(left)));
  MergeInto(&object, DeltaOf({}, Plain({}, {{2, 5}, 1}, std::move(right))));
  return object;
}

TEST(Conflict, NeedsDifferentValues) {
  EXPECT_TRUE(IsInConflict(WrittenTwice("book", "lamp")));
  EXPECT_FALSE(IsInConflict(WrittenTwice("book", "book")));
  EXPECT_TRUE(IsInConflict(WrittenTwice("", "book")));
}

TEST(Conflict, EndsWithAValue) {
  Object object = WrittenTwice("book", "lamp");
  object.siblings[0].expires_at_ms = 1000;
  EXPECT_TRUE(IsInConflict(object, {999, 0}));
  EXPECT_FALSE(IsInConflict(object, {1001, 0}));
  object.siblings[0].kind = Kind::kTombstone;
  EXPECT_FALSE(IsInConflict(object));
}

TEST(Conflict, IncrementsOfOneNumberAreNone) {
  const Object five = DeltaOf({}, Plain({}, {{1, 5}, 1}, "5"));
  Object both = DeltaOf(five.context, Incremented(five, {{1, 5}, 2}, *ParseAmount("1"), {}));
  MergeInto(&both, DeltaOf(five.context, Incremented(five, {{2, 5}, 1}, *ParseAmount("2"), {})));
  ASSERT_EQ(both.siblings.size(), 2U);
  EXPECT_FALSE(IsInConflict(both));
}

TEST(Conflict, ShowsInAnOutlineWithoutTheBytes) {
  const std::string large(100'000, 'a');
  for (const std::string& other : {large, large + "a", "b" + large.substr(1), std::string()}) {
    const Object object = WrittenTwice(large, other);
    Object outline = object;
    AddStandIns(object, &outline);
    std::string encoded;
    EncodeObject(outline, &encoded);
    EXPECT_LT(encoded.size(), 500U);
    EXPECT_EQ(ShowsConflict(encoded, true), other != large);
    EXPECT_EQ(DueOf(object)[DueKind::kConflict], other != large ? kConflictDueMs : kNotDue);
  }
}

}  // namespace
}  // namespace cartwheel
