// PureRun: the time and the memory of one run of a resolver, with the loading of its library.
//
// Its time is the thread's CPU time between pauses, so a busy machine makes no run fail. Of the
// runs in slices, only one holds much memory at a time. The others wait for it in their order.
// The loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/work_meter.h"
#include "commands/scripting/lua_memory.h"

namespace cartwheel {

class PureRun {
 public:
  // Microseconds. A simulation has none, and its runs end only by their steps.
  using CpuClock = int64_t (*)();

  // The bounds grow with `value_bytes`, the size of the function's arguments.
  PureRun(WorkMeter* meter, CpuClock clock, LuaMemory* memory, size_t value_bytes);
  // It may pause.
  ~PureRun();
  PureRun(const PureRun&) = delete;
  PureRun& operator=(const PureRun&) = delete;

  WorkMeter* meter() const { return meter_; }
  // Passes the work on to the meter, in portions. It may pause.
  void Spend(uint64_t work);
  uint64_t unpaid_work() const { return unpaid_work_; }
  // Whether the run's state may grow to this size. It may pause.
  bool MayHold(size_t bytes);

  bool is_late() const { return used_us_ > most_us_; }
  // Names the bound that the run has met, if there is one.
  std::optional<std::string> Excess() const;

 private:
  void StopClock();
  void StartClock();

  WorkMeter* const meter_;
  const CpuClock clock_;
  LuaMemory* const memory_;
  const int64_t most_us_;
  const size_t most_bytes_;
  uint64_t unpaid_work_ = 0;
  int64_t used_us_ = 0;
  std::optional<int64_t> since_us_;  // a short run never reads the clock, which is a system call
  bool is_queued_ = false;
  bool has_lacked_memory_ = false;
};

}  // namespace cartwheel
