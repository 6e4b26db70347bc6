// LongWork does the work on one long document in steps. The function runs on a fiber, and pauses
// when it spends from its meter. So all that it uses must stay as it is between two steps.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/work_meter.h"

namespace cartwheel {

class LongWork {
 public:
  static constexpr uint64_t kStepWork = 100'000;

  explicit LongWork(std::function<void(WorkMeter*)> function)
      : fiber_([this, function = std::move(function)] { function(&meter_); }) {}
  LongWork(const LongWork&) = delete;
  ~LongWork() {
    GiveUp();
    while (!fiber_.done()) fiber_.Resume();
  }

  // The function still runs to its end, but the stopped meter ends each walk of tokens.
  void GiveUp() { meter_.Stop(); }
  // Returns true at the end. Do not call it again then.
  bool Step() {
    fiber_.Resume();
    return fiber_.done();
  }

 private:
  Fiber fiber_;
  WorkMeter meter_{kStepWork, &fiber_};
};

// Spends the work, and returns false if the LongWork has been given up. The meter may be nullptr.
inline bool GoesOn(WorkMeter* meter, uint64_t work) {
  if (meter == nullptr) return true;
  meter->Spend(work);
  return !meter->stopped();
}

}  // namespace cartwheel
