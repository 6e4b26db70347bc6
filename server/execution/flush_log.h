// These functions log the user and the client of a flush. The loop's thread only.
#pragma once

#include <string_view>

#include "server/session/session.h"

namespace cartwheel {

// `what` is the command, such as "FLUSHALL".
void LogFlush(const Session& session, std::string_view what);
void LogFlushOfDatabase(const Session& session);

}  // namespace cartwheel
