// Writes and calls between sites, while the link is slow or the receiving site is in trouble.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "cluster/messages/site_messages.h"
#include "cluster/shared/timeouts.h"
#include "tests/simulation/sites/two_sites.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SiteLinks : public TwoSites {
 protected:
  SiteLinks() : TwoSites(3, 2, 20'000) {}

  // Holds each frame back for the time that `delay_us` returns. Other frames overtake it.
  void Detour(std::function<int64_t(const Delivery&)> delay_us) {
    world_.set_tamper([this, delay_us = std::move(delay_us)](Delivery* delivery) {
      if (!released_.extract(delivery->frame).empty()) return;
      const int64_t us = delay_us(*delivery);
      if (us == 0) return;
      world_.Call(world_.now_us() + us, [this, held = *delivery] {
        released_.insert(held.frame);
        world_.network().Send(world_.now_us(), held.from, held.to, held.response, held.frame);
      });
      delivery->Lose();
    });
  }
  // As the bus does, which gives them a link of their own.
  void DetourLargeFrames(int64_t us) {
    Detour([us](const Delivery& delivery) {
      const bool is_far = delivery.Is(HomeCall::kType) || delivery.Is(HomeAnswer::kType);
      return is_far && delivery.frame.size() >= kLargeMessageBytes ? us : 0;
    });
  }
  void Begin(int node, const Words& words) {
    ring_.Begin(node, {0, MakeProgram({1, std::string(words[1])}, words, words[0] == "blpop")});
  }
  std::vector<std::string> Answers() {
    ring_.Run(3000);
    std::vector<std::string> texts;
    for (const auto& [id, answer] : ring_.Take()) texts.push_back(TextOfAnswer(answer));
    return texts;
  }
  // Each of the three nodes from `first` on writes to all partitions, and waits for both sites.
  void ExpectWritesArrive(int first) {
    for (int i = 0; i < 48; ++i) {
      ASSERT_EQ(Ask(first + i % 3, {"set", "key" + std::to_string(i), "v"}, 0, 2), "OK") << i;
    }
  }

  const std::string large_ = std::string(kLargeMessageBytes, 'v');
  std::multiset<std::string> released_;
};

TEST_F(SiteLinks, AFullNodeHoldsUpNoWrites) {
  for (int full = kB; full < kB + 3; ++full) {
    world_.SetFull(full, true);
    ExpectWritesArrive(kA);
    ring_.Run(15'000);
    const uint64_t repaired = Sum(&StatusCounters::site_keys_repaired);
    ring_.Run(25'000);
    EXPECT_EQ(Sum(&StatusCounters::site_keys_repaired), repaired) << "no comparison asks it";
    world_.SetFull(full, false);
    Rest();
  }
}

TEST_F(SiteLinks, FallbacksStandInForTwoReplicas) {
  const int spare = world_.size() - 1;
  world_.Start(spare);
  Rest();
  for (const int node : {kA + 1, kA + 2}) world_.Crash(node, Loss::kNothing);
  ring_.Run(5000);
  ExpectWritesArrive(kB);
  for (const int node : {kA + 1, kA + 2}) world_.Start(node);
  Rest();
}

TEST_F(SiteLinks, ALinkThatIsSlowerThanTheWritesCarriesEachOnceAndInTime) {
  constexpr int64_t kUsPerByte = 10;
  int64_t free_us = 0;
  Detour([&](const Delivery& delivery) -> int64_t {
    if (!delivery.Is(SiteWrites::kType)) return 0;
    free_us = std::max(free_us, world_.now_us()) +
              static_cast<int64_t>(delivery.frame.size()) * kUsPerByte;
    return free_us - world_.now_us();
  });
  Random random(1);
  std::string value(4000, '\0');
  for (int i = 0; i < 1500; ++i) {  // twice what the link carries
    for (char& byte : value) byte = static_cast<char>(random.Next());
    ASSERT_TRUE(ring_.Set(kA, std::to_string(i), value));
    ring_.Run(18);
    ASSERT_LT(free_us - world_.now_us(), 5 * kSecond) << "the link's buffers grow";
  }
  EXPECT_GT(Sum(&StatusCounters::site_bytes_dropped), 0U);
  EXPECT_EQ(Sum(&StatusCounters::merges_too_late), 0U);
  world_.set_tamper(nullptr);
  Rest();
}

TEST_F(SiteLinks, TheWindowGrowsOnALongLink) {
  for (int near = kA; near < kB; ++near) {
    for (int far = kB; far < kB + 3; ++far) world_.network().SetDistance(near, far, 150 * kMs);
  }
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(ring_.Set(kA, std::to_string(i), std::string(10'000, 'v')));
  }
  ring_.Run(1200);
  EXPECT_EQ(ReportOfB().waiting_bytes, 0U);
}

TEST_F(SiteLinks, ALargeCallKeepsItsPlace) {
  ASSERT_EQ(Home(kA, "a"), "done");
  ring_.Run(500);
  DetourLargeFrames(900 * kMs);
  Begin(kB, {"blpop", "jobs", "0"});
  Begin(kB, {"append", "k", "v"});
  Begin(kB, {"append", "k", large_});
  Begin(kB, {"strlen", "k"});
  Begin(kB, {"rpush", "jobs", "job"});
  const std::string size = std::to_string(large_.size() + 1);
  EXPECT_EQ(Answers(), (std::vector<std::string>{"jobs job", "1", size, size, "1"}));
}

TEST_F(SiteLinks, ALargeJobReachesItsFarClient) {
  ASSERT_EQ(Home(kA, "a"), "done");
  Begin(kB, {"blpop", "jobs", "0"});
  ring_.Run(1000);
  DetourLargeFrames(1500 * kMs);
  ASSERT_EQ(Ask(kA, {"rpush", "jobs", large_}, 1), "1");
  EXPECT_TRUE(Answers() == std::vector{"jobs " + large_});
}

}  // namespace
}  // namespace cartwheel::sim
