// Two sides send commands at a steady rate, and each delta arrives 35 ms late.
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <functional>
#include <string>

#include "base/random.h"
#include "tests/unit/cluster/replica/side.h"

namespace cartwheel {
namespace {

// The parameter is the number of commands in a second, on each side.
class LateDeltas : public testing::TestWithParam<int> {
 protected:
  static constexpr int64_t kLateMs = 35;
  static constexpr int kCommands = 2000;
  using Client = std::function<void(Side*)>;

  // Each client gets about kCommands turns. Afterwards all deltas have arrived.
  void Play(const Client& first, const Client& second) {
    const int64_t pause_ms = 1000 / GetParam();
    const std::array<const Client*, 2> clients{&first, &second};
    std::array<int64_t, 2> next_ms{now_ms_, now_ms_};
    for (int turn = 0; turn < 2 * kCommands; ++turn) {
      const size_t at = next_ms[0] <= next_ms[1] ? 0 : 1;
      PassTo(next_ms[at]);
      (*clients[at])(sides_[at]);
      for (Object& delta : std::exchange(sides_[at]->sent, {}))
        mail_.push_back({now_ms_ + kLateMs, sides_[1 - at], std::move(delta)});
      most_siblings_ = std::max(most_siblings_, sides_[at]->Stored().siblings.size());
      next_ms[at] +=
          1 + static_cast<int64_t>(random_.Below(2 * static_cast<uint64_t>(pause_ms) - 1));
    }
    PassTo(now_ms_ + kLateMs);
    EXPECT_EQ(a_.Values(), b_.Values());
  }
  void PassTo(int64_t ms) {
    now_ms_ = a_.wall_ms = b_.wall_ms = ms;
    for (; !mail_.empty() && mail_.front().at_ms <= ms; mail_.pop_front())
      mail_.front().to->Merge(mail_.front().delta);
  }
  static int64_t CountIn(const std::string& reply) {
    return reply == Side::kNil ? 0 : std::stoll(reply);
  }

  struct Letter {
    int64_t at_ms;
    Side* to;
    Object delta;
  };
  Side a_{1};
  Side b_{2};
  const std::array<Side*, 2> sides_{&a_, &b_};
  Random random_{1};
  int64_t now_ms_ = Side::kStartMs;
  std::deque<Letter> mail_;
  size_t most_siblings_ = 0;
};

TEST_P(LateDeltas, NoExpiryUndoesASetOrADel) {
  std::string last(Side::kNil);
  int undone = 0;
  int writes = 0;
  const auto write = [&](Side* side) {
    undone += side->Get() != last ? 1 : 0;
    last = ++writes % 4 == 0 ? std::string(Side::kNil) : "v" + std::to_string(writes);
    last == Side::kNil ? (*side)({"del", "k"}) : (*side)({"set", "k", last, "ex", "600"});
  };
  const std::vector<Side::Command> changes{
      {"expire", "k", "600"}, {"persist", "k"}, {"getex", "k", "ex", "600"}};
  Play(write, [&](Side* side) { (*side)(changes[random_.Below(changes.size())]); });
  EXPECT_EQ(undone, 0) << "of " << writes;
  EXPECT_EQ(b_.Get(), last);
}

TEST_P(LateDeltas, ExpiriesLeaveOneVersionWithTheLatestTime) {
  a_({"set", "k", "v"});
  Meet(&a_, &b_);
  std::string latest;
  const auto extend = [&](Side* side) {
    (*side)({"expire", "k", "600"});
    latest = std::to_string(now_ms_ + 600'000);
  };
  Play(extend, extend);
  EXPECT_EQ(a_.Values().size(), 1U);
  EXPECT_LE(most_siblings_, 2U);
  EXPECT_EQ(a_({"pexpiretime", "k"}), latest);
}

TEST_P(LateDeltas, ACollectorGetsEachIncrementOnce) {
  int64_t collected = 0;
  int64_t sent = 0;
  const auto count = [&](Side* side) {
    (*side)({"incr", "k"});
    ++sent;
  };
  const std::vector<Side::Command> resets{
      {"getdel", "k"}, {"getset", "k", "0"}, {"del", "k"}, {"set", "k", "0"}};
  const auto collect = [&](Side* side) {
    if (random_.Chance(1, 2)) return count(side);
    collected += CountIn(side->Get());
    (*side)(resets[random_.Below(resets.size())]);
  };
  Play(collect, count);
  EXPECT_EQ(collected + CountIn(b_.Get()), sent);
}

TEST_P(LateDeltas, AllIncrementsCountAfterSetNx) {
  int64_t sent = 0;
  const auto count = [&](Side* side) {
    (*side)({"set", "k", "0", "nx"});
    (*side)({"incr", "k"});
    ++sent;
  };
  Play(count, count);
  EXPECT_EQ(CountIn(a_.Get()), sent);
}

INSTANTIATE_TEST_SUITE_P(PerSecond, LateDeltas, testing::Values(1, 50, 200));

}  // namespace
}  // namespace cartwheel
