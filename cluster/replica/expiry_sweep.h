// ExpirySweep empties expired values in the background. Reads no longer show them, but their bytes
// take room and DBSIZE counts them. The sweep reports a key as soon as it has expired, and empties
// it kGraceMs later. So this node's clock may be that far ahead. The sweep still removes nothing
// that other nodes show. It pauses while the engine takes nothing.
//
// The sweep cannot empty an expired collection. The home deletes it by an event.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/api/code_probe.h"
#include "cluster/replica/due_walk.h"
#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"

namespace cartwheel {

class ExpirySweep {
 public:
  static constexpr int64_t kGraceMs = 1000;
  static constexpr int64_t kPatienceUs = 5'000'000;

  explicit ExpirySweep(Replica* replica, Stopwatch stopwatch = nullptr, ProbeListener on_probe = {})
      : replica_(replica),
        stopwatch_(stopwatch),
        on_probe_(std::move(on_probe)),
        telling_(replica->WalkOf(DueKind::kExpiry)),
        emptying_(replica->WalkOf(DueKind::kExpiry)) {}

  // DEBUG SET-ACTIVE-EXPIRE.
  void set_active(bool active) { active_ = active; }
  // The sweep waits while its copies are in doubt. But it also frees memory. So it waits for
  // kPatienceUs at most, and earns that time back only while there is no doubt.
  void set_doubts(bool doubts) { doubts_ = doubts; }
  // Adds the keys whose last value has expired to *gone. Adds the collections that still need
  // deleting to *ended, each time that it meets them.
  void Tick(const Now& now, std::vector<EndedKey>* gone, std::vector<EndedKey>* ended);
  // In mono_us. INT64_MAX while no stored value has an expiry.
  int64_t NextDeadline() const;

 private:
  static constexpr int64_t kPauseUs = 100'000;
  static constexpr int64_t kDeletionUs = 50;  // the pause for each collection to delete
  static constexpr size_t kMostTold = 100'000;

  const ProbeListener& on_probe() const { return on_probe_; }
  bool WaitsInDoubt(const Now& now);
  void Tell(const Due& due, std::vector<EndedKey>* gone);
  void Empty(const Due& due, const Now& now, std::vector<EndedKey>* gone,
             std::vector<EndedKey>* ended);

  Replica* replica_;
  Stopwatch stopwatch_;
  ProbeListener on_probe_;
  DueWalk telling_;  // it needs no second pass: emptying_ reports what it has missed
  DueWalk emptying_;
  absl::btree_set<Due> told_;  // between the two walks
  bool active_ = true;
  bool doubts_ = false;
  int64_t patience_us_ = kPatienceUs;
  int64_t last_us_ = 0;
  int64_t next_us_ = 0;
  int64_t next_pass_us_ = 0;
};

}  // namespace cartwheel
