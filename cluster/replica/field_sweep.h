// FieldSweep finds the hashes that have expired fields. Reads no longer show those, but they take
// room. The sweep changes nothing: the home removes the fields by events, some at a time
// (docs/internals/field-expiry.md). It meets a hash again and again until that has happened.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/due_walk.h"
#include "cluster/replica/replica.h"
#include "storage/key.h"

namespace cartwheel {

class FieldSweep {
 public:
  explicit FieldSweep(Replica* replica, Stopwatch stopwatch = nullptr)
      : replica_(replica), stopwatch_(stopwatch), walk_(replica->WalkOf(DueKind::kFields)) {}

  // DEBUG SET-ACTIVE-EXPIRE.
  void set_active(bool active) { active_ = active; }
  // Returns the hashes whose fields this node should remove now.
  std::vector<Key> Tick(const Now& now, absl::FunctionRef<bool(uint16_t slot)> is_home);
  // In mono_us. INT64_MAX while no stored field has a deadline.
  int64_t NextDeadline() const;

 private:
  static constexpr int64_t kPauseUs = 100'000;
  // Work counts in fields. A home runs all removals of one tick in one step.
  static constexpr size_t kKeyWork = 5;
  static constexpr size_t kMostWork = 2000;
  static constexpr int64_t kWorkUs = 10;  // the pause for each unit

  struct Found {
    std::vector<Key> keys;
    size_t work = 0;
    bool leaves_some = false;
  };

  void Meet(const Due& due, int64_t wall_ms, Found* found);

  Replica* replica_;
  Stopwatch stopwatch_;
  DueWalk walk_;
  bool active_ = true;
  int64_t next_us_ = 0;
  int64_t next_pass_us_ = 0;
};

}  // namespace cartwheel
