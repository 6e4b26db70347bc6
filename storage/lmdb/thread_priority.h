// The priority of the engine's threads.
#pragma once

#include <sys/resource.h>

namespace cartwheel {

// Lowers the calling thread's priority, so that the loop goes first. A failure does no harm.
inline void YieldToOthers() {
  constexpr int kNice = 10;
  (void)setpriority(PRIO_PROCESS, 0, kNice);  // Linux sets it for each thread
}

}  // namespace cartwheel
