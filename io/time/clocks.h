// The clocks of a process. Most code takes the time of the loop's turn instead. Any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>

namespace cartwheel {

// It goes on while the machine is suspended, as the clocks of peers and clients do. So leases and
// expiries must use it: std::chrono::steady_clock and libuv's clock leave that time out.
inline int64_t MonotonicUs() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

// The time in which this thread has run. It takes a system call.
inline int64_t ThreadCpuUs() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

inline int64_t WallUs() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

}  // namespace cartwheel
