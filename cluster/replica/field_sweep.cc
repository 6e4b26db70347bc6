#include "cluster/replica/field_sweep.h"

#include <algorithm>
#include <utility>

#include "storage/collection/collection.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/liveness.h"

namespace cartwheel {

int64_t FieldSweep::NextDeadline() const {
  if (!active_ || !replica_->knows_time()) return INT64_MAX;
  const bool is_idle = walk_.IsIdle() && replica_->engine_->new_due()[DueKind::kFields] == kNotDue;
  return is_idle ? INT64_MAX : next_us_;
}

std::vector<Key> FieldSweep::Tick(const Now& now, absl::FunctionRef<bool(uint16_t slot)> is_home) {
  if (now.mono_us < NextDeadline()) return {};
  next_us_ = now.mono_us + kPauseUs;
  if (replica_->disk().TakesNothing() || replica_->disk().hold() >= WriteHold::kPeers) return {};
  walk_.NoteNew(replica_->TakeNewDue(DueKind::kFields));
  if (now.mono_us >= next_pass_us_) {
    next_pass_us_ = now.mono_us + kPauseUs;
    walk_.BeginSecondPass();
  }
  // The removal may fail, or the home may change. So every entry needs a second pass.
  const auto wants = [&](const Due& due) {
    if (is_home(due.position.slot) || replica_->HasStrictIn(due.position.slot)) return true;
    walk_.PutOff(due);
    return false;
  };
  Found found;
  const auto meet = [&](const Due& due) { Meet(due, now.wall_ms, &found); };
  const DueWalk::Work work{Due::LastAt(now.wall_ms), meet, wants};
  int64_t pause_us = walk_.Slice(now.mono_us, SliceTimer(stopwatch_), work).value_or(kPauseUs);
  if (found.leaves_some) {
    next_pass_us_ = now.mono_us;
    pause_us = std::min(pause_us, DueWalk::kPassPauseUs);
  }
  next_us_ = now.mono_us + std::max(pause_us, static_cast<int64_t>(found.work) * kWorkUs);
  return std::move(found.keys);
}

void FieldSweep::Meet(const Due& due, int64_t wall_ms, Found* found) {
  walk_.PutOff(due);
  if (found->work >= kMostWork) {
    found->leaves_some = true;
    return;
  }
  auto record = replica_->RecordAt(due.position);
  if (!record || !record->object.elements) return;
  const Elements& elements = *record->object.elements;
  wall_ms = replica_->ExpiryClock(record->key.db, wall_ms);
  if (wall_ms < due.at_ms && wall_ms < elements.FirstDeadline()) return;
  // An expired key is deleted as a whole (cluster/replica/expiry_sweep.h).
  const int64_t over_ms = KeyExpiryOf(elements);
  if (over_ms != 0 && over_ms <= wall_ms) return;
  // A removal that meets cold pages runs in slices, so its work does not count.
  const size_t expired = CountExpiredInMemory(elements, wall_ms);
  found->work += kKeyWork + std::min(expired, Collection::kSweptTogether);
  found->leaves_some = found->leaves_some || expired > Collection::kSweptTogether;
  if (!replica_->LeaveToHome(record->key.db, record->key.bytes))
    found->keys.push_back(std::move(record->key));
}

}  // namespace cartwheel
