// A rate limiter with two homes whose clocks differ. Each request runs INCR, and EXPIRE if the
// answer is 1. No answer may count the requests of an earlier window, and the key must end. Each
// schedule runs with the rules of storage/, and with one rule broken: then the checks must find it.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "storage/object.h"
#include "storage/shown.h"
#include "tests/unit/storage/counting.h"

namespace cartwheel {
namespace {

constexpr int64_t kWindow = 50;
constexpr int64_t kClockError = 5;
constexpr int64_t kLongestDelay = 6;

class Limiter {
 public:
  Limiter(uint64_t seed, std::string_view broken) : random_(seed), broken_(broken) {
    for (int64_t& error : errors_) {
      error = static_cast<int64_t>(random_.Below(2 * kClockError + 1)) - kClockError;
    }
  }

  std::string Play() {
    const uint64_t pace = random_.Chance(1, 2) ? 10 : 40;
    // The requests stop at any point of a window.
    const uint64_t steps = 150 + random_.Below(kWindow);
    for (uint64_t i = 0; i < steps && failure_.empty(); ++i) {
      ++now_;
      Deliver();
      const size_t home = random_.Below(2);
      if (random_.Below(100) < pace) {
        Request(home);
      } else if (random_.Chance(1, 5)) {
        Sweep(home);
      }
    }
    now_ += 4 * kWindow;
    Deliver();
    for (size_t i = 0; i < 2; ++i) {
      if (Seen(i).Newest(ViewOf(i)) != nullptr && failure_.empty()) failure_ = "the key never ends";
    }
    return failure_;
  }

 private:
  struct Message {
    int64_t arrival;
    size_t home;
    Object delta;
  };

  View ViewOf(size_t home) const { return {now_ + errors_[home], 0}; }
  Dot NextDot(size_t home) { return {{home + 1, 1}, ++minted_[home]}; }

  // The siblings as the rules, or the broken rule, see them.
  Object Seen(size_t home) const {
    Object object = copies_[home];
    auto& siblings = object.siblings;
    if (broken_ == "newest") {
      for (Sibling& sibling : siblings) sibling.expires_at_ms = siblings[0].expires_at_ms;
    }
    if (broken_ == "alone") {
      const auto ended = [&](const Sibling& s) { return !s.LiveAt(ViewOf(home)); };
      if (!std::all_of(siblings.begin(), siblings.end(), ended)) {
        siblings.erase(std::remove_if(siblings.begin(), siblings.end(), ended), siblings.end());
      }
    }
    return object;
  }

  void Request(size_t home) {
    Sibling sibling = Incremented(Seen(home), NextDot(home), AmountOf(1), ViewOf(home));
    if (broken_ == "nobase") sibling.counter->base = 0;
    Write(home, sibling);
    requests_.push_back(now_);
    const std::string answer = std::string(sibling.bytes);
    if (answer == "1") {
      sibling.dot = NextDot(home);
      ++sibling.time;
      sibling.expires_at_ms = ViewOf(home).wall_ms + kWindow;
      Write(home, sibling);
    }
    // The window of the other home may have begun earlier, by its clock and by the delay.
    const int64_t begin = now_ - kWindow - 2 * kClockError - kLongestDelay;
    const auto counted = std::count_if(requests_.begin(), requests_.end(),
                                       [begin](int64_t time) { return time >= begin; });
    if (std::stol(answer) > counted) failure_ = "an answer counts requests of an earlier window";
  }

  void Sweep(size_t home) {
    Object* copy = &copies_[home];
    if (broken_ != "forget") {
      DropDeadBytes(copy, ViewOf(home));
      return;
    }
    if (copy->siblings.empty() || copy->Newest(ViewOf(home)) != nullptr) return;
    Sibling gone = Plain(*copy, NextDot(home), "", now_);
    gone.kind = Kind::kTombstone;
    Write(home, gone);
  }

  void Write(size_t home, const Sibling& sibling) {
    const Object delta = DeltaOf(copies_[home].context, sibling);
    MergeInto(&copies_[home], delta);
    const auto delay = static_cast<int64_t>(random_.Below(kLongestDelay + 1));
    late_.push_back({now_ + delay, 1 - home, delta});
  }
  void Deliver() {
    std::erase_if(late_, [this](const Message& message) {
      if (message.arrival > now_) return false;
      MergeInto(&copies_[message.home], message.delta);
      return true;
    });
  }

  Random random_;
  std::string_view broken_;
  std::array<Object, 2> copies_;
  std::array<uint64_t, 2> minted_ = {};
  std::array<int64_t, 2> errors_ = {};
  std::vector<Message> late_;
  std::vector<int64_t> requests_;
  int64_t now_ = 1000;
  std::string failure_;
};

SeedFailures TryLimiter(uint64_t seeds, std::string_view broken = "") {
  return RunSeeds(seeds, [=](uint64_t seed) { return Limiter(seed, broken).Play(); });
}

TEST(CounterExpiry, ARateLimiterForgetsEarlierWindowsAndEnds) {
  EXPECT_EQ(TryLimiter(3000).example, "");
}

TEST(CounterExpiry, EveryBrokenRuleIsFound) {
  EXPECT_GT(TryLimiter(300, "nobase").failed, 0) << "what begins after an expiry has the base 0";
  EXPECT_GT(TryLimiter(300, "newest").failed, 0) << "the newest version alone gives the expiry";
  EXPECT_GT(TryLimiter(3000, "alone").failed, 0) << "each version ends by its own expiry";
  EXPECT_GT(TryLimiter(3000, "forget").failed, 0) << "an emptied number forgets its expiry";
}

}  // namespace
}  // namespace cartwheel
