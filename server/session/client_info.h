// A session, as CLIENT INFO and its relatives show it.
#pragma once

#include <cstdint>
#include <string>

#include "server/session/session.h"

namespace cartwheel {

// One line of CLIENT LIST, in Redis's fields. The time is monotonic.
std::string DescribeClient(const Session& session, int64_t now_us);

// The connection's state, in Redis's flag letters.
std::string FlagsOf(const Session& session);
// What it has declared with CLIENT CAPA, in Valkey's letters.
std::string CapabilitiesOf(const Session& session);

// The client that gets the session's invalidations. 0: the session itself; -1: it does not track.
int64_t RedirectOf(const Session& session);

}  // namespace cartwheel
