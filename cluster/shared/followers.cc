#include "cluster/shared/followers.h"

#include <algorithm>

namespace cartwheel {

void Followers::Restore(int64_t kept_from_ms, bool may_have_lost, const Now& now) {
  if (kept_from_ms == 0) return;
  // A follower may have writes that this node has lost.
  kept_from_ms_ = may_have_lost ? std::max(kept_from_ms, now.wall_ms) : kept_from_ms;
  waits_until_us_ = now.mono_us + kKnownUs;
}

void Followers::Hear(uint64_t stream, std::string_view name, const Place& place, int64_t dropped_ms,
                     const Now& now) {
  constexpr size_t kMostStreams = 64;
  if (streams_.size() == kMostStreams && !streams_.contains(stream)) {
    streams_.erase(std::ranges::min_element(streams_, {},
                                            [](const auto& each) { return each.second.heard_us; }));
  }
  streams_[stream] = {std::string(name), place, now.mono_us};
  if (kept_from_ms_ != 0) return;
  kept_from_ms_ = std::max<int64_t>(dropped_ms, 1);
  is_dirty_ = true;
}

void Followers::End(uint64_t stream, const Now& now) {
  streams_.erase(stream);
  Tick(now);
}

void Followers::Tick(const Now& now) {
  constexpr int64_t kListedUs = 86'400'000'000;
  constexpr int64_t kLeastAdvanceMs = 10'000;  // each one writes the control image
  if (kept_from_ms_ == 0 && streams_.empty()) return;
  std::erase_if(streams_,
                [&](const auto& each) { return each.second.heard_us + kListedUs < now.mono_us; });
  if (kept_from_ms_ == 0 || now.mono_us < waits_until_us_) return;
  int64_t needed_ms = INT64_MAX;
  for (const auto& [stream, follower] : streams_) {
    if (now.mono_us < follower.heard_us + kKnownUs)
      needed_ms = std::min(needed_ms, follower.place.deletions_ms);
  }
  if (needed_ms < kept_from_ms_ + kLeastAdvanceMs) return;
  kept_from_ms_ = needed_ms == INT64_MAX ? 0 : needed_ms;
  is_dirty_ = true;
}

std::map<std::string, int64_t> Followers::StepTimes() const {
  std::map<std::string, int64_t> times;
  for (const auto& [stream, follower] : streams_) {
    int64_t& step_ms = times[follower.name];
    step_ms = std::max(step_ms, follower.place.step_ms);
  }
  return times;
}

}  // namespace cartwheel
