#include "ctl/frame/stop.h"

#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>

#include "io/time/clocks.h"

namespace cartwheel::ctl {
namespace {

std::atomic<bool> stop_requested = false;

void OnStopSignal(int number) {
  if (!stop_requested.exchange(true)) return;
  std::signal(number, SIG_DFL);
  std::raise(number);
}

}  // namespace

void CatchStopSignals() {
  std::signal(SIGINT, OnStopSignal);
  std::signal(SIGTERM, OnStopSignal);
  // With these ignored, the write that fails reports its own error.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
}

void IgnoreHangups() { std::signal(SIGHUP, SIG_IGN); }

bool StopRequested() { return stop_requested; }

void ForgetStopSignal() { stop_requested = false; }

std::unexpected<Status> Interrupted() {
  return Error(ErrorCode::kIo, "stopped by a signal before the work was done");
}

bool IsInterruption(const Status& status) {
  return status.message == Interrupted().error().message;
}

int64_t SteadyMs() { return MonotonicUs() / 1000; }

int64_t WallMs() { return WallUs() / 1000; }

void SleepMs(int64_t duration_ms) {
  std::this_thread::sleep_for(std::chrono::milliseconds(duration_ms));
}

}  // namespace cartwheel::ctl
