// ExpirySweep empties expired values in the background. Reads no longer show them, but their bytes
// take room and DBSIZE counts them. The sweep walks all records in small slices, and only while
// some values have an expiry. It empties a value kGraceMs after its expiry. So a clock that is at
// most that far ahead removes nothing that other nodes still show.
//
// The sweep cannot empty an expired collection. The home deletes it by an event.
#pragma once

#include <cstdint>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/replica.h"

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
    if (from_ == Position()) {
      seen_ = replica_->expiring_stored();
      later_ = false;
      told_before_ = std::exchange(told_, {});
    }
    const int64_t wall_ms = now.wall_ms - kGraceMs;
    const bool more = replica_->SweepExpired(wall_ms, kSliceRecords, &from_, &later_, gone, ended);
    for (const auto& [key, expired_at_ms] : *ended) {
      if (expired_at_ms == 0) continue;
      if (told_.insert(key).second && !told_before_.contains(key)) gone->push_back(key);
    }
    if (more) {
      next_us_ = now.mono_us + kSlicePauseUs;
      return;
    }
    from_ = Position();
    next_us_ = now.mono_us + kRoundPauseUs;
  }
  // In mono_us; INT64_MAX while nothing that is stored expires.
  int64_t NextDeadline() const {
    if (!active_ || !replica_->knows_time()) return std::numeric_limits<int64_t>::max();
    const bool idle = !later_ && from_ == Position() && replica_->expiring_stored() == seen_;
    return idle ? std::numeric_limits<int64_t>::max() : next_us_;
  }

 private:
  // A hundredth of a processor at most.
  static constexpr uint32_t kSliceRecords = 2000;
  static constexpr int64_t kSlicePauseUs = 100'000;
  static constexpr int64_t kRoundPauseUs = 100'000;

  Replica* replica_;
  Position from_;
  bool active_ = true;
  bool later_ = true;  // the sweep met a future expiry; at the start there may be one
  uint64_t seen_ = 0;  // expiring_stored when the round began
  int64_t next_us_ = 0;
  std::set<Key> told_;         // expired collections met in this round
  std::set<Key> told_before_;  // and in the one before
};

}  // namespace cartwheel
