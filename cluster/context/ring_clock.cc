#include "cluster/context/ring_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace cartwheel {
namespace {

constexpr int64_t kFollowMs = 250;  // a correction is renewed when it is this far off
// A live peer may never give a useful answer: it is far away, or its clock was never set.
constexpr int64_t kPatienceUs = 5'000'000;
// A machine without a battery for its clock starts in 1970: its clock was not set yet.
constexpr int64_t kFirstSetMs = 1'577'836'800'000;  // 2020
constexpr int64_t kLastSetMs = int64_t{1} << 45;    // in the year 3084

bool IsSet(int64_t wall_ms) { return wall_ms >= kFirstSetMs && wall_ms < kLastSetMs; }

}  // namespace

bool RingClock::Jumped(const Now& own) const {
  return offset_ && std::abs(OffsetOf(own) - *offset_) > kTolerableMs;
}

Now RingClock::Correct(const Now& own) const {
  int64_t correction_ms = correction_ms_;
  if (Jumped(own)) correction_ms = follows_peers_ ? correction_ms_ + *offset_ - OffsetOf(own) : 0;
  return {own.mono_us, own.wall_ms + correction_ms, correction_ms};
}

void RingClock::Heard(NodeId peer, int64_t wall_ms, int64_t asked_us, const Now& now) {
  if (asked_us < 0 || asked_us > now.mono_us || !IsSet(wall_ms) || Jumped(now)) return;
  const int64_t took_us = now.mono_us - asked_us;
  if (took_us > kMostWayUs) return;
  const int64_t ahead_ms = wall_ms + took_us / 2000 - now.own_wall_ms();
  const auto at = std::lower_bound(clocks_.begin(), clocks_.end(), peer,
                                   [](const Clock& clock, NodeId id) { return clock.node < id; });
  if (at != clocks_.end() && at->node == peer) {
    at->ahead_ms = ahead_ms;
  } else {
    clocks_.insert(at, {peer, ahead_ms});
  }
}

bool RingClock::NoticeJump(const Now& now) {
  const bool jumped = !offset_ || Jumped(now);
  if (jumped) {
    clocks_.clear();
    asked_us_ = now.mono_us;
    median_ms_ = correction_ms_ = Correct({now.mono_us, now.own_wall_ms()}).correction_ms;
  }
  offset_ = OffsetOf(now);
  is_set_ = IsSet(now.own_wall_ms());
  is_early_ = now.own_wall_ms() < kFirstSetMs;
  awaits_all_ = now.mono_us - asked_us_ < kPatienceUs;
  return jumped;
}

int64_t RingClock::Median(std::span<const NodeId> members, const Weights& weights) const {
  constexpr double kRounding = 1e-9;
  std::vector<std::pair<int64_t, double>> ahead;
  if (is_set_ || clocks_.empty()) ahead.emplace_back(0, weights.own);
  for (const Clock& clock : clocks_) {
    const auto index =
        static_cast<size_t>(std::ranges::lower_bound(members, clock.node) - members.begin());
    ahead.emplace_back(clock.ahead_ms,
                       weights.members.empty() ? weights.own : weights.members[index]);
  }
  std::ranges::sort(ahead);
  double half = 0;
  for (const auto& [ms, weight] : ahead) half += weight / 2;
  for (const auto& [ms, weight] : ahead) {
    half -= weight;
    if (half < kRounding) return ms;
  }
  return ahead.back().first;
}

bool RingClock::Judge(std::span<const NodeId> members, size_t live, const Weights& weights) {
  std::erase_if(clocks_, [members](const Clock& clock) {
    return !std::binary_search(members.begin(), members.end(), clock.node);
  });
  is_alone_ = members.size() <= 1;
  const size_t awaited = awaits_all_ ? std::clamp<size_t>(live, 1, kEnoughClocks) : 1;
  if (!is_alone_ && clocks_.size() < awaited) return false;
  follows_peers_ = !is_alone_;
  median_ms_ = Median(members, weights);
  if (std::abs(median_ms_) <= (judged_ms_ == 0 ? kTolerableMs : kTolerableMs / 2)) {
    correction_ms_ = 0;
  } else if (std::abs(median_ms_ - correction_ms_) > kFollowMs) {
    correction_ms_ = median_ms_;
  }
  return std::abs(correction_ms_ - std::exchange(judged_ms_, correction_ms_)) > kTolerableMs / 2;
}

std::optional<int64_t> RingClock::SkewOf(NodeId peer) const {
  const auto at = std::lower_bound(clocks_.begin(), clocks_.end(), peer,
                                   [](const Clock& clock, NodeId id) { return clock.node < id; });
  if (at == clocks_.end() || at->node != peer) return std::nullopt;
  return at->ahead_ms - median_ms_;
}

}  // namespace cartwheel
