// When the home deletes a collection whose time is over.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/cluster/requests/lone_coordinator.h"

namespace cartwheel {
namespace {

constexpr int64_t kOver = 5000;

class EndedCollectionsTest : public LoneCoordinator {
 protected:
  EndedCollectionsTest() : LoneCoordinator(1) {
    Know(RingOf(3));
    while (context_.homes.Of(context_.Locate(0, key_).position.slot) != 1) key_ += "k";
  }
  bool AsksFor(int64_t expired_at_ms, int64_t now_ms) {
    Effects effects;
    const NodeStep step{{1000, now_ms}, &effects};
    coordinator_.DeleteEnded(step, {{0, key_}, expired_at_ms});
    coordinator_.EndTurn(step);
    return !effects.outbox.sends.empty();
  }

  std::string key_ = "k";
};

TEST_F(EndedCollectionsTest, GoAtOnceWhileAllReplicasLive) { EXPECT_TRUE(AsksFor(kOver, kOver)); }

// A PERSIST may have reached the other side of a network partition.
TEST_F(EndedCollectionsTest, WaitForAReplicaThatIsAwayButNotForEver) {
  context_.liveness.Suspect(3);
  EXPECT_FALSE(AsksFor(kOver, kOver + 1000));
  EXPECT_FALSE(AsksFor(kOver, kOver + 599'000));
  EXPECT_TRUE(AsksFor(kOver, kOver + 601'000));
}

}  // namespace
}  // namespace cartwheel
