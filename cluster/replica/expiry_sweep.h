// ExpirySweep empties expired values in the background. Reads no longer show them, but their bytes
// take room and DBSIZE counts them. The sweep walks all records in small slices, and only once
// some value is due. It empties a value kGraceMs after its expiry. So this node's clock may be that
// far ahead. The sweep still removes nothing that other nodes show.
//
// The sweep cannot empty an expired collection. The home deletes it by an event.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/sweeps.h"

namespace cartwheel {

class ExpirySweep {
 public:
  static constexpr int64_t kGraceMs = 1000;

  explicit ExpirySweep(Replica* replica) : replica_(replica) {}

  // DEBUG SET-ACTIVE-EXPIRE.
  void set_active(bool active) { active_ = active; }
  // Adds the keys whose last value has expired to *gone. Adds the collections that still need
  // deleting to *ended, each time that it meets them.
  void Tick(const Now& now, std::vector<Key>* gone, std::vector<EndedKey>* ended) {
    if (now.mono_us < NextDeadline()) return;
    const int64_t wall_ms = now.wall_ms - kGraceMs;
    next_us_ = now.mono_us + kPauseUs;
    if (!walks_) {
      if (FirstEndMs() > wall_ms) return;
      walk_ = {};
      replica_->ResetFirstEnd();
      told_before_ = std::exchange(told_, {});
    }
    walks_ = SweepExpired(replica_, wall_ms, kSliceRecords, &walk_, gone, ended);
    for (const auto& [key, expired_at_ms] : *ended) {
      if (expired_at_ms == 0) continue;
      if (told_.insert(key).second && !told_before_.contains(key)) gone->push_back(key);
    }
  }
  // In mono_us. INT64_MAX while no stored value has an expiry.
  int64_t NextDeadline() const {
    if (!active_ || !replica_->knows_time()) return std::numeric_limits<int64_t>::max();
    const bool idle = !walks_ && FirstEndMs() == kNoEnd;
    return idle ? std::numeric_limits<int64_t>::max() : next_us_;
  }

 private:
  // A hundredth of a processor at most.
  static constexpr uint32_t kSliceRecords = 2000;
  static constexpr int64_t kPauseUs = 100'000;

  int64_t FirstEndMs() const { return std::min(walk_.first_end_ms, replica_->first_end_ms()); }

  Replica* replica_;
  bool active_ = true;
  bool walks_ = false;
  ExpiryWalk walk_{.from = {}, .first_end_ms = 0};  // at the start anything may be due
  int64_t next_us_ = 0;
  std::set<Key> told_;         // expired collections met in this walk
  std::set<Key> told_before_;  // and in the one before
};

}  // namespace cartwheel
