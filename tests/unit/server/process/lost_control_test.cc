#include "server/process/lost_control.h"

#include <gtest/gtest.h>

#include <string>

#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/replica/births.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {
namespace {

class LostControl : public testing::Test {
 protected:
  static constexpr NodeId kId = 7;
  static constexpr int64_t kWallMs = 1'700'000'000'000;

  static std::string RingWithOnly(NodeId id) {
    std::string bytes;
    EncodeState(NewRing(1, {}, {.id = id, .host = "host", .port = 1, .bus_port = 2}, kWallMs),
                &bytes);
    return bytes;
  }
  Result<ControlImage> Recover() {
    image_.membership = EncodeMembershipImage(membership_);
    return ImageAfterLoss("lost", EncodeControlImage(image_), kId, kWallMs)
        .and_then([](const std::string& bytes) { return DecodeControlImage(bytes, kThisRelease); });
  }

  ControlImage image_;
  MembershipImage membership_{.state = RingWithOnly(kId), .acceptor = {}, .target = {}};
};

TEST_F(LostControl, BirthsGoOnAboveThoseOfALostStart) {
  for (const uint64_t bound : {uint64_t{1}, HybridClock::FromWall(2 * kWallMs)}) {
    image_.births = bound;
    const Births lost(bound, kWallMs, Births::kMaxLeap - 1);
    EXPECT_GE(Recover().value().births, lost.bound());
  }
}

TEST_F(LostControl, APledgedLevelCountsAsReached) {
  image_.level = kHighestLevel;
  EXPECT_EQ(LevelOfState(DecodeMembershipImage(Recover().value().membership).value().state),
            kHighestLevel);
}

TEST_F(LostControl, ANodeThatHasAskedToJoinIsRefused) {
  membership_.state.clear();
  EXPECT_EQ(Recover().value().membership, "");
  membership_.target = JoinTarget{{"peer", 2}, 9};
  EXPECT_FALSE(Recover());
}

TEST_F(LostControl, SoIsOneThatHasAcceptedAnotherMember) {
  membership_.acceptor = {.name = 1,
                          .epoch = 2,
                          .promised = {1, kId},
                          .accepted = {1, kId},
                          .value = RingWithOnly(kId + 1)};
  const Result<ControlImage> refused = Recover();
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().message.ends_with("wipe the directory, and replace the node"));
}

}  // namespace
}  // namespace cartwheel
