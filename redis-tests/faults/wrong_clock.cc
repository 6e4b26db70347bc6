// A library to preload (test_wrong_clock.py). It shifts the process's wall clock by WRONG_CLOCK
// seconds. If WRONG_CLOCK_WHILE names a file, it does so only while that file exists.
//
// It also imitates a machine that has been suspended (test_suspend.py). The size of the file that
// SUSPENDED names is that time in milliseconds. As in Linux, only CLOCK_MONOTONIC leaves it out.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

int64_t SuspendedMs(clockid_t clock) {
  const char* const file = getenv("SUSPENDED");
  if (file == nullptr || (clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE)) return 0;
  struct stat facts {};
  const int error = errno;
  const bool exists = stat(file, &facts) == 0;
  errno = error;
  return exists ? facts.st_size : 0;
}

timespec Plus(const timespec& time, int64_t ms) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  const int64_t ns = time.tv_nsec + ms % 1000 * 1'000'000 + kSecondNs;
  return {time.tv_sec + ms / 1000 + ns / kSecondNs - 1, ns % kSecondNs};
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int64_t suspended_ms = SuspendedMs(clock);
  // Use the system call: malloc asks for the time before the real function can be looked up.
  const long status = syscall(SYS_clock_gettime, clock, time);
  if (status != 0) return static_cast<int>(status);
  // The process may have been stopped between those two readings.
  if (suspended_ms != SuspendedMs(clock)) return clock_gettime(clock, time);
  *time = Plus(*time, -suspended_ms);
  const char* const seconds = getenv("WRONG_CLOCK");
  if (clock != CLOCK_REALTIME || seconds == nullptr) return 0;
  const char* const file = getenv("WRONG_CLOCK_WHILE");
  const int error = errno;
  if (file == nullptr || access(file, F_OK) == 0) time->tv_sec += atol(seconds);
  errno = error;
  return 0;
}

// The kernel compares this deadline with its true clock.
extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* until) {
  static const auto kWait = reinterpret_cast<decltype(&pthread_cond_clockwait)>(
      dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  const timespec true_until = Plus(*until, SuspendedMs(clock));
  return kWait(condition, mutex, clock, &true_until);
}
