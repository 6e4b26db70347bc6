// ValueCensus counts where the values of a large slot lie (storage/value_map.h). An engine loses
// these counts at a start, and after damage. It works in slices, and only on slots in which most
// records are deleted keys. In other slots a listing has little to leap over.
#pragma once

#include <cstdint>
#include <limits>

#include "base/clock.h"
#include "cluster/api/slice_timer.h"
#include "cluster/replica/read_ticket.h"
#include "cluster/replica/replica.h"

namespace cartwheel {

class ValueCensus {
 public:
  explicit ValueCensus(Replica* replica, Stopwatch stopwatch = nullptr)
      : replica_(replica), stopwatch_(stopwatch) {}

  void Tick(const Now& now);
  // In mono_us. While it is idle, it looks for work in the node's other ticks.
  int64_t NextDeadline() const { return is_idle_ ? std::numeric_limits<int64_t>::max() : next_us_; }

 private:
  // Returns false if nothing is left to count, or the records cannot be read.
  bool Slice();

  Replica* replica_;
  Stopwatch stopwatch_;
  ReadTicket ticket_;
  uint32_t read_end_ = 0;  // a thread has read the slot's records below this fine leaf
  uint16_t read_slot_ = 0;
  bool is_idle_ = true;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
