#include "io/process/wake_policy.h"

#include <sched.h>

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

// A node is busy after kBusyTurns turns without a pause. Another process may keep the processor for
// a whole time slice. That causes such a pause, so the node does not keep waiting for that process.
constexpr int kBusyTurns = 100;
constexpr int64_t kPauseUs = 2'000;

}  // namespace

WakePolicy::WakePolicy() : may_change_(sched_getscheduler(0) == SCHED_OTHER) {}

void WakePolicy::NoteTurn(int64_t now_us, bool reads_cold) {
  const bool has_paused = now_us - std::exchange(turn_us_, now_us) > kPauseUs;
  turns_ = has_paused || reads_cold ? 0 : std::min(turns_ + 1, kBusyTurns);
  const bool is_busy = turns_ == kBusyTurns;
  if (may_change_ && waits_ != is_busy) Set(is_busy);
}

// SCHED_BATCH gives a thread the same share of the processors. It only never preempts on waking.
void WakePolicy::Set(bool waits) {
  const sched_param no_priority{};
  may_change_ = sched_setscheduler(0, waits ? SCHED_BATCH : SCHED_OTHER, &no_priority) == 0;
  waits_ = waits;
}

}  // namespace cartwheel
