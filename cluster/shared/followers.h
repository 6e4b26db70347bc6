// Followers: the tools that read the stream of changes, as far as this node has heard of them, and
// the deletions that it keeps for them (docs/internals/changes.md). Every member votes on the drop
// of a tombstone, so one member that knows a follower is enough.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"

namespace cartwheel {

class Followers {
 public:
  // A follower may be absent for this long.
  static constexpr int64_t kKnownUs = 600'000'000;

  struct Place {
    int64_t step_ms = 0;       // the time of its last step
    int64_t deletions_ms = 0;  // it may lack the deletions from this time on
  };

  // From the control image. The node knows no names yet, and waits for all followers.
  void Restore(int64_t kept_from_ms, bool may_have_lost, const Now& now);
  bool TakeDirty() { return std::exchange(is_dirty_, false); }

  // Without a follower, the node may have dropped the deletions before `dropped_ms`.
  void Hear(uint64_t stream, std::string_view name, const Place& place, int64_t dropped_ms,
            const Now& now);
  void End(uint64_t stream, const Now& now);
  void Tick(const Now& now);

  // The node keeps all deletions from this time on. 0: it keeps none for a follower.
  int64_t kept_from_ms() const { return kept_from_ms_; }
  bool Keeps(int64_t death_ms) const { return kept_from_ms_ != 0 && death_ms >= kept_from_ms_; }
  // The time of each follower's last step, by name. An absent one stays here for a day.
  std::map<std::string, int64_t> StepTimes() const;

 private:
  struct Follower {
    std::string name;
    Place place;
    int64_t heard_us = 0;
  };

  std::map<uint64_t, Follower> streams_;
  int64_t kept_from_ms_ = 0;
  int64_t waits_until_us_ = INT64_MIN;
  bool is_dirty_ = false;
};

}  // namespace cartwheel
