// While another site answers late, the nodes do not flood its link.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/strict_messages.h"
#include "tests/simulation/sites/two_sites.h"

namespace cartwheel::sim {
namespace {

class BusyLink : public TwoSites {
 protected:
  // From now on, no message of that type reaches the other site.
  void Swallow(uint8_t type) {
    world_.set_tamper([this, type](Delivery* delivery) {
      if (world_.SiteOf(delivery->from) == world_.SiteOf(delivery->to)) return;
      if (!delivery->Is(type)) return;
      ++swallowed_;
      delivery->Lose();
    });
  }

  int swallowed_ = 0;
};

TEST_F(BusyLink, GetsFewPollsOfASwitch) {
  ASSERT_EQ(Home(kA, "a"), "done");
  Rest();
  Swallow(SwitchRequest::kType);
  ring_.Begin(kA, {0, StrictOperation{1, true}});
  ring_.Run(1000);
  EXPECT_GT(swallowed_, 3);
  EXPECT_LT(swallowed_, 3 * 12);
}

TEST_F(BusyLink, GetsFewCopiesOfANewState) {
  Swallow(StatePush::kType);
  ring_.Begin(kA, {0, SitesOperation{SiteChange::kHome, "a", {}, 1}});
  ASSERT_TRUE(RunUntil([this] { return swallowed_ > 0; }, 10));
  for (int turn = 0; turn < 40; ++turn) {
    const std::string key = std::to_string(turn);
    for (int node = 0; node < 6; ++node)
      ring_.Begin(node, {0, MakeProgram({0, key}, {"set", key, "v"})});
    ring_.Run(50);
  }
  // In each of the two seconds, each of the nine pairs may ask for one state, and send one more.
  EXPECT_LT(swallowed_, 2 * 9 * 2 + 20);
}

}  // namespace
}  // namespace cartwheel::sim
