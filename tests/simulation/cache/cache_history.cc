#include "tests/simulation/cache/cache_history.h"

#include <fmt/format.h>

#include <algorithm>

namespace cartwheel::sim {

std::optional<std::string> CacheHistory::Violation() const {
  // Two minters order their writes by clocks that count milliseconds.
  constexpr int64_t kClockStepUs = 2000;
  const bool knows_all = std::ranges::count(writes, kNever, &Write::acknowledged_us) == 0;
  for (const Read& read : hits) {
    const auto say = [&](const std::string& why) {
      return fmt::format("node {} shows '{}' at {} us, {}", read.node + 1, read.shown,
                         read.began_us, why);
    };
    const auto source = std::ranges::find(writes, read.shown, &Write::left);
    if (source == writes.end()) {
      if (knows_all) return say("which no write has left");
      continue;
    }
    for (const Write& later : writes) {
      if (later.began_us <= source->acknowledged_us + kClockStepUs) continue;
      if (source->stays && source->is_only_a_hint && !later.stays) continue;
      if ((source->stays ? later.noted_us : later.binds_us) >= read.began_us) continue;
      return say(fmt::format("which was {} between {} and {} us",
                             later.left.empty() ? "deleted" : "overwritten", later.began_us,
                             later.acknowledged_us));
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
