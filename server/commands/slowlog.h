// The reply of SLOWLOG GET, which the console also fetches over the bus.
#pragma once

#include <cstddef>

#include "protocol/reply_writer.h"
#include "server/counters/slow_log.h"
#include "server/session/session.h"

namespace cartwheel {

// Writes the newest commands, without their secrets. A console gets a command's arguments only if
// they tell nothing of keys that its user may not read.
void WriteSlowLog(const SlowLog& log, size_t most, const Session& reader, ReplyWriter reply);

}  // namespace cartwheel
