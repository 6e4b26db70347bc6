#include "cluster/node/control_image.h"

#include <gtest/gtest.h>

#include "cluster/node/node.h"

namespace cartwheel {
namespace {

TEST(ControlImages, HaveTheOldFormatOnlyAtLevel0) {
  for (const uint32_t level : {0U, 1U, 2U, 3U, 4U}) {
    const std::string bytes = EncodeControlImage({level, 7, true, "membership"});
    EXPECT_EQ(bytes[0], level == 0 ? 4 : 5);
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->level, level);
    EXPECT_EQ(EncodeControlImage(*read), bytes);
    EXPECT_FALSE(DecodeControlImage(bytes.substr(0, bytes.size() - 1), kThisRelease));
  }
}

TEST(ControlImages, KeepStrictPromisesWithAndWithoutUsers) {
  for (const char* users : {"", "users"}) {
    const std::string bytes = EncodeControlImage({2, 7, false, "membership", users, "promises"});
    const Result<ControlImage> read = DecodeControlImage(bytes, kThisRelease);
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->users, users);
    EXPECT_EQ(read->strict, "promises");
    EXPECT_FALSE(DecodeControlImage(bytes.substr(0, bytes.size() - 1), kThisRelease));
  }
}

TEST(ControlImages, KeepTheSitesTimesFromLevel3On) {
  for (const uint32_t level : {2U, 3U}) {
    const std::string bytes = EncodeControlImage({level, 7, false, "members", "", "", "times"});
    EXPECT_EQ(DecodeControlImage(bytes, kThisRelease)->sites, level == 3 ? "times" : "");
  }
}

TEST(ControlImages, OfALaterReleaseAreRefusedWithBothVersions) {
  std::string bytes = EncodeControlImage({5, 7, false, "of a form that we cannot know"});
  EXPECT_EQ(Node::CheckControl(bytes).error().message,
            "the node's data is at level 5, and Cartwheel 0.5.0 supports levels up to 4: start the "
            "release that wrote it, or a later one");
  bytes[0] = 6;
  EXPECT_EQ(Node::CheckControl(bytes).error().message,
            "the node's control image has format 6, and Cartwheel 0.5.0 reads formats 4 and 5: "
            "start the release that wrote it");
  EXPECT_TRUE(Node::CheckControl(""));
  EXPECT_FALSE(Node::CheckControl(EncodeControlImage({1, 7, false, "damaged"})));
}

}  // namespace
}  // namespace cartwheel
