// The first replica of a key gets a write late, or misses the one that renews the key.
#include <gtest/gtest.h>

#include <variant>

#include "cluster/messages/messages.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "commands/notification.h"
#include "tests/simulation/situations/voted_rounds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SweptEvents : public VotedRounds {
 protected:
  SweptEvents() {
    RingSubscriptions& audience = *ring_.world.node(asked_).services().audience;
    audience.set_event_flags(kNotifyKeyspace | kNotifyExpired);
    audience.ShareEventFlags(ring_.world.NowOf(asked_).wall_ms);
    audience.SetOwnCount(Subscription::kPattern, "*", 1);
    ring_.Ask(asked_, {0, AudienceOperation{}});
    ring_.world.set_tamper(
        [this](Delivery* delivery) { notices_ += delivery->Is(ExpiredNotice::kType) ? 1 : 0; });
    EXPECT_EQ(AskAt(asked_, {"set", "key", "v", "px", "3000"}), "OK");
    ring_.Run(100);
  }

  void Renew() {
    EXPECT_EQ(AskAt(asked_, {"pexpire", "key", "20000"}), "1");
    ring_.Run(2000);
  }
  void ExpectOnlyTheLaterExpiry() {
    ring_.Run(10'000);
    EXPECT_EQ(notices_, 0);
    ring_.Run(10'000);
    EXPECT_EQ(notices_, 1);
  }

  int notices_ = 0;
};

TEST_F(SweptEvents, AReplicaAnnouncesAKeyThatReachesItAfterItsExpiry) {
  ring_.world.Pause(home_, ring_.world.now_us() + 300 * kMs);
  const int64_t at_ms = ring_.world.NowOf(asked_).wall_ms + 150;
  const Answer set = ring_.Ask(
      asked_, {0, PutOperation{.key = key_, .context = {}, .bytes = "v", .expires_at_ms = at_ms}});
  ASSERT_TRUE(std::holds_alternative<PutAnswer>(set.result));
  ring_.Run(5000);
  EXPECT_EQ(notices_, 1);
}

TEST_F(SweptEvents, AReplicaThatStoodStillAnnouncesNoRenewedKey) {
  ring_.world.network().Swallow(asked_, home_, true);
  ring_.world.network().Swallow(second(), home_, true);
  ring_.world.Pause(home_, ring_.world.now_us() + 3500 * kMs);
  Renew();
  ring_.world.network().Swallow(asked_, home_, false);
  ring_.world.network().Swallow(second(), home_, false);
  ExpectOnlyTheLaterExpiry();
}

TEST_F(SweptEvents, AReplicaThatWasDownAnnouncesNoRenewedKey) {
  ring_.world.Crash(home_, Loss::kNothing);
  Renew();
  ring_.world.set_anti_entropy(false);
  ring_.world.Start(home_);
  ring_.Run(1500);
  ring_.world.set_anti_entropy(true);
  ExpectOnlyTheLaterExpiry();
}

}  // namespace
}  // namespace cartwheel::sim
