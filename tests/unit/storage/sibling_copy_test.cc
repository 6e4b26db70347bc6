#include "storage/sibling_copy.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "tests/unit/storage/siblings.h"

namespace cartwheel {
namespace {

constexpr int64_t kWall = 1'000'000;
constexpr View kView{kWall, 0};

const std::vector<SiblingCopy> kTwo = {{0, "newer"}, {kWall + 5, std::string("o\0d", 3)}};

TEST(SiblingCopyTest, CopiesAreTheLiveVersionsNewestFirst) {
  Object object;
  PutInto(&object, {}, MakeSibling(1, 10, "old", kWall + 5));
  PutInto(&object, {}, MakeSibling(2, 20, "new"));
  PutInto(&object, {}, MakeSibling(3, 30, "expired", kWall));
  Sibling deleted = MakeSibling(4, 40, "");
  deleted.kind = Kind::kTombstone;
  PutInto(&object, {}, deleted);
  const std::vector<SiblingCopy> wanted = {
      {.bytes = "new", .origin = object.Find(2)->OwnOrigin()},
      {.expires_at_ms = kWall + 5, .bytes = "old", .origin = object.Find(1)->OwnOrigin()}};
  EXPECT_EQ(CopiesOf(object, kView), wanted);
  EXPECT_TRUE(CopiesOf(object, {kWall, 50}).empty());  // flushed since
  EXPECT_TRUE(CopiesOf({}, kView).empty());
}

TEST(SiblingCopyTest, TwinsAreCopiedAsOne) {
  Object object;
  PutInto(&object, {}, MakeSibling(1, 10, "first"));
  Sibling twin = MakeSibling(2, 20, "second");
  twin.operation = 1;
  PutInto(&object, {}, twin);
  EXPECT_EQ(CopiesOf(object, kView),
            (std::vector<SiblingCopy>{{.bytes = "second", .origin = twin.OwnOrigin()}}));
}

TEST(SiblingCopyTest, EncodedCopiesReadBack) {
  EXPECT_EQ(DecodeCopies(EncodeCopies(kTwo).Flatten()), kTwo);
  const std::vector<SiblingCopy> empty_value = {{INT64_MAX, ""}};
  EXPECT_EQ(DecodeCopies(EncodeCopies(empty_value).Flatten()), empty_value);
}

TEST(SiblingCopyTest, AnythingElseIsRefused) {
  const std::string whole = EncodeCopies(kTwo).Flatten();
  for (size_t bytes = 0; bytes < whole.size(); ++bytes) {
    EXPECT_FALSE(DecodeCopies(whole.substr(0, bytes)).has_value()) << bytes;
  }
  EXPECT_FALSE(DecodeCopies(whole + "x").has_value());
  EXPECT_FALSE(DecodeCopies(std::string_view("\0", 1)).has_value());  // none at all
  std::string many;
  PutVarint(&many, UINT64_MAX);
  EXPECT_FALSE(DecodeCopies(many + "xx").has_value());
  std::string negative;
  PutVarint(&negative, 1);
  PutVarint(&negative, UINT64_MAX);
  PutBytes(&negative, "v");
  EXPECT_FALSE(DecodeCopies(negative).has_value());
}

}  // namespace
}  // namespace cartwheel
