#include "cluster/node/control_image.h"

#include <gtest/gtest.h>

#include "cluster/node/node.h"

namespace cartwheel {
namespace {

TEST(ControlImages, KeepTheirLevel) {
  for (const uint32_t level : {kOldestLevel, kHighestLevel}) {
    const std::string bytes = EncodeControlImage({level, 7, true, "membership"});
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->level, level);
    EXPECT_EQ(EncodeControlImage(*read), bytes);
    EXPECT_FALSE(DecodeControlImage(bytes.substr(0, bytes.size() - 1), kThisRelease));
  }
}

TEST(ControlImages, KeepStrictPromisesWithAndWithoutUsers) {
  for (const char* users : {"", "users"}) {
    const std::string bytes = EncodeControlImage({4, 7, false, "membership", users, "promises"});
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->users, users);
    EXPECT_EQ(read->strict, "promises");
    EXPECT_FALSE(DecodeControlImage(bytes.substr(0, bytes.size() - 1), kThisRelease));
  }
}

TEST(ControlImages, KeepTheSitesTimes) {
  const std::string bytes = EncodeControlImage({4, 7, false, "members", "", "", "times"});
  EXPECT_EQ(DecodeControlImage(bytes, kThisRelease)->sites, "times");
}

TEST(ControlImages, BelowTheOldestLevelNeedTheConversion) {
  EXPECT_FALSE(DecodeControlImage(EncodeControlImage({3, 7, false, ""}), kThisRelease));
}

TEST(ControlImages, OfALaterReleaseAreRefusedWithBothVersions) {
  std::string bytes = EncodeControlImage({6, 7, false, "of a form that we cannot know"});
  EXPECT_EQ(CheckControl(bytes).error().message,
            "the node's data is at level 6, and Cartwheel 0.6.0 supports levels up to 5: start the "
            "release that wrote it, or a later one");
  bytes[0] = 6;
  EXPECT_EQ(CheckControl(bytes).error().message,
            "the node's control image has format 6, and Cartwheel 0.6.0 reads format 5: "
            "start the release that wrote it");
  EXPECT_TRUE(CheckControl(""));
  EXPECT_FALSE(CheckControl(EncodeControlImage({4, 7, false, "damaged"})));
}

}  // namespace
}  // namespace cartwheel
