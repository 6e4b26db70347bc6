#include "cluster/shared/lazy_frames.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace cartwheel {
namespace {

class LazyFramesTest : public testing::Test {
 protected:
  void Add(NodeId to, std::string_view frame, bool is_lazy, bool response = false) {
    outbox_.Add(to, response, frame.size(), frame);
    outbox_.sends.back().lazy = is_lazy;
  }
  // The frames that leave, in their order.
  std::string EndTurn(int64_t mono_us) {
    lazy_.EndTurn(mono_us, &outbox_);
    std::string left;
    for (const Send& send : outbox_.sends) {
      EXPECT_EQ(send.after, send.bytes);
      left += outbox_.FrameOf(send).front();
    }
    outbox_.Clear();
    return left;
  }

  LazyFrames lazy_;
  Outbox outbox_;
};

TEST_F(LazyFramesTest, TheyLeaveAheadOfTheNextFrameOfTheirLink) {
  Add(2, "a", true);
  Add(3, "x", false);
  EXPECT_EQ(EndTurn(10), "x");
  Add(2, "bb", true);
  Add(2, "r", false, true);
  EXPECT_EQ(EndTurn(20), "r");
  Add(2, "c", true);
  Add(2, "d", false);
  Add(2, "e", true);
  EXPECT_EQ(EndTurn(30), "abcde");
  EXPECT_TRUE(lazy_.empty());
}

TEST_F(LazyFramesTest, TheOldestSetsTheDeadline) {
  Add(2, "a", true);
  EXPECT_EQ(EndTurn(10), "");
  Add(2, "b", true);
  Add(3, "c", true);
  EXPECT_EQ(EndTurn(LazyFrames::kMostUs), "");
  EXPECT_EQ(lazy_.NextDeadline(), 10 + LazyFrames::kMostUs);
  EXPECT_EQ(EndTurn(lazy_.NextDeadline()), "ab");
  EXPECT_EQ(EndTurn(lazy_.NextDeadline()), "c");
}

TEST_F(LazyFramesTest, ALinkKeepsOnlySoManyBytes) {
  Add(2, std::string(LazyFrames::kMostBytes, 'a'), true);
  EXPECT_EQ(EndTurn(10), "");
  Add(2, "b", true);
  EXPECT_EQ(EndTurn(20), "ab");
}

TEST_F(LazyFramesTest, NothingWaitsDuringAPause) {
  Add(2, "a", true);
  EXPECT_EQ(EndTurn(10), "");
  lazy_.PauseUntil(100);
  EXPECT_EQ(EndTurn(20), "a");
  Add(2, "b", true);
  EXPECT_EQ(EndTurn(99), "b");
  Add(2, "c", true);
  EXPECT_EQ(EndTurn(100), "");
}

}  // namespace
}  // namespace cartwheel
