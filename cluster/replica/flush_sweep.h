// FlushSweep drops the records of flushed databases in the background. They are dead as soon as the
// cluster state says so. Dropping them only makes room. It works in slices, like ExpirySweep.
// Meanwhile DBSIZE counts the writes since the flush (cluster/replica/values_since_flush.h).
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/sweeps.h"

namespace cartwheel {

class FlushSweep {
 public:
  explicit FlushSweep(Replica* replica) : replica_(replica) {}

  // Takes each database's flush time, and sweeps the first slice at once. For a database that stays
  // together, it sweeps only that slot. The first call after a start names old flushes, which later
  // writes may have followed. Until those are swept, DBSIZE counts all stored values.
  void SetFlushes(const std::map<uint32_t, uint64_t>& flushed_before, const KeyPlacement& keys) {
    for (const auto& [db, time] : flushed_before) {
      uint64_t& known = known_[db];
      if (known >= time) continue;
      known = time;
      std::erase_if(sweeps_, [db = db](const Sweep& sweep) { return sweep.db == db; });
      if (started_) replica_->since_flush()->Begin(db, time);
      const std::optional<uint16_t> slot = keys.SlotOfAll(db);
      const Position first{slot.value_or(0), 0, 0};
      const Position last{slot.value_or(kSlotCount - 1), UINT64_MAX, UINT64_MAX};
      sweeps_.push_back({db, time, first, last});
    }
    started_ = true;
    Slice();
  }
  void Tick(const Now& now) {
    if (now.mono_us < NextDeadline()) return;
    Slice();
    next_us_ = now.mono_us + kPauseUs;
  }
  // In mono_us; INT64_MAX while there is nothing to drop.
  int64_t NextDeadline() const {
    return sweeps_.empty() ? std::numeric_limits<int64_t>::max() : next_us_;
  }

 private:
  // The sweep of one flushed database.
  struct Sweep {
    uint32_t db;
    uint64_t flushed_before;
    Position from;
    Position last;
  };

  static constexpr uint32_t kSliceRecords = 10'000;  // some milliseconds
  static constexpr int64_t kPauseUs = 5000;

  void Slice() {
    if (sweeps_.empty()) return;
    Sweep& sweep = sweeps_.back();
    if (!SweepFlushed(replica_->engine(), sweep.db, sweep.flushed_before, kSliceRecords,
                      &sweep.from, sweep.last)) {
      replica_->since_flush()->End(sweep.db);
      sweeps_.pop_back();
    }
  }

  Replica* replica_;
  std::map<uint32_t, uint64_t> known_;  // by db
  std::vector<Sweep> sweeps_;
  bool started_ = false;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
