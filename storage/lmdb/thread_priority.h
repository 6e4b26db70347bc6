// The priority of the engine's threads.
#pragma once

#include <sched.h>
#include <sys/resource.h>

namespace cartwheel {

// Lowers the calling thread's priority, so that the loop goes first. A failure does no harm.
inline void YieldToOthers() {
  constexpr int kNice = 10;
  (void)setpriority(PRIO_PROCESS, 0, kNice);  // Linux sets it for each thread
  // When it wakes, it does not take the loop's processor. A policy of the operator's stays.
  const sched_param no_priority{};
  if (sched_getscheduler(0) == SCHED_OTHER) (void)sched_setscheduler(0, SCHED_BATCH, &no_priority);
}

}  // namespace cartwheel
