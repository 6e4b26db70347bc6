// SIGINT and SIGTERM only ask the program to stop, so that a subcommand can leave things in order.
// Every long loop asks StopRequested. A second signal ends the program at once. Any thread.
#pragma once

#include <cstdint>

#include "base/status.h"

namespace cartwheel::ctl {

// Call it once, before any thread begins.
void CatchStopSignals();
// The program goes on when its terminal closes.
void IgnoreHangups();
bool StopRequested();
// For work that follows a job which only a signal ends.
void ForgetStopSignal();
// The error of a subcommand that a signal has stopped before its work was done.
std::unexpected<Status> Interrupted();
bool IsInterruption(const Status& status);

// Milliseconds of a monotonic clock.
int64_t SteadyMs();
// Milliseconds since 1970.
int64_t WallMs();
// A signal does not shorten it.
void SleepMs(int64_t duration_ms);

}  // namespace cartwheel::ctl
