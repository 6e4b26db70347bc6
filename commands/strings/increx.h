// INCREX of Redis 8.8: an increment within bounds, together with an expiry. Its row stands beside
// INCR's, in counters.cc.
#pragma once

#include "commands/execution.h"

namespace cartwheel {

void IncrEx(Execution& x);

}  // namespace cartwheel
