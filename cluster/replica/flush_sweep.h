// FlushSweep drops the records and hints of flushed databases in the background. They are dead as
// soon as the cluster state says so. Dropping them only makes room. It works in slices.
// Meanwhile DBSIZE counts the writes since the flush (cluster/replica/values_since_flush.h).
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include "base/clock.h"
#include "cluster/api/slice_timer.h"
#include "cluster/replica/read_ticket.h"
#include "cluster/replica/replica.h"

namespace cartwheel {

class FlushSweep {
 public:
  explicit FlushSweep(Replica* replica, Stopwatch stopwatch = nullptr)
      : replica_(replica), stopwatch_(stopwatch) {}

  // Takes each database's flush time, and sweeps the first slice at once. For a database that stays
  // together, it sweeps only that slot, unless its layout has ever changed. The first call after a
  // start names old flushes, which later writes may have followed. It skips them if the engine has
  // noted their end. Otherwise DBSIZE counts all stored values until they are swept.
  void SetFlushes(const std::map<uint32_t, uint64_t>& flushed_before, const KeyPlacement& keys,
                  const std::map<uint32_t, uint64_t>& changed_layouts = {});
  void Tick(const Now& now);
  bool IsSweeping() const { return !sweeps_.empty(); }
  // In mono_us; INT64_MAX while there is nothing to drop.
  int64_t NextDeadline() const {
    return sweeps_.empty() ? std::numeric_limits<int64_t>::max() : next_us_;
  }

 private:
  // The sweep of one flushed database.
  struct Sweep {
    uint32_t db;
    uint64_t flushed_before;
    uint16_t first_slot;
    Position from;
    Position last;
    bool had_other_layout;
  };

  static constexpr uint32_t kSliceRecords = 10'000;
  static constexpr uint64_t kSliceBytes = 4 << 20;  // to read ahead

  void Slice();
  // A node that had not heard of the flush may have written into a flushed key.
  void DropFlushedAt(const Position& position, uint64_t flushed_before);

  Replica* replica_;
  Stopwatch stopwatch_;
  ReadTicket ticket_;
  KeyPlacement keys_;
  std::map<uint32_t, uint64_t> known_;  // by db
  std::vector<Sweep> sweeps_;
  bool started_ = false;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
