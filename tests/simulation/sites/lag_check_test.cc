#include "tests/simulation/sites/lag_check.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "cluster/messages/messages.h"
#include "cluster/messages/site_messages.h"
#include "tests/simulation/sites/two_sites.h"

namespace cartwheel::sim {
namespace {

class OverlookedWrites : public TwoSites {
 protected:
  void Watch(int64_t ms) {
    for (; ms > 0 && !wrong_; ms -= 20) {
      wrong_ = check_.Look();
      ring_.Run(20);
      for (const auto& [id, answer] : ring_.Take()) check_.OnAnswer(answer);
    }
  }
  // A replica misses writes that the queues drop. It compares with site b before its own repair.
  void Play() {
    world_.Crash(kA, Loss::kNothing);
    Cut();
    Watch(10'000);
    ring_.Run(3000);
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(TreeRequest::kType)) delivery->Lose();
    });
    world_.Start(kA);
    ring_.Run(3000);
    SetCutOff(&world_, 1, false);
    Watch(6000);
    world_.set_tamper([](Delivery* delivery) {
      if (delivery->Is(SiteQuestion::kType)) delivery->Lose();
    });
    Watch(10'000);
    world_.set_tamper(nullptr);
    Watch(15'000);
  }

  LagCheck check_{&world_, 1};
  std::optional<std::string> wrong_;
};

TEST_F(OverlookedWrites, FailACheckThatSeesNoMarks) {
  Play();
  EXPECT_NE(wrong_, std::nullopt);
}

TEST_F(OverlookedWrites, AreExcusedUntilTheNextComparisonSendsThem) {
  world_.set_on_frame(
      [this](const Delivery& delivery, Fields fields) { check_.OnFrame(delivery, fields); });
  Play();
  EXPECT_EQ(wrong_, std::nullopt);
  Rest();
}

}  // namespace
}  // namespace cartwheel::sim
