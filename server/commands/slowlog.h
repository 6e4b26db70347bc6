// The reply of SLOWLOG GET, which the console also fetches over the bus.
#pragma once

#include <cstddef>

#include "protocol/reply_writer.h"
#include "server/counters/slow_log.h"

namespace cartwheel {

// Writes the newest commands, without their secrets.
void WriteSlowLog(const SlowLog& log, size_t most, ReplyWriter reply);

}  // namespace cartwheel
