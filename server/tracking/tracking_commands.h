// The handlers of CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. Their rows are in
// server/commands/client.cc. The loop's thread only.
#pragma once

#include <cstdint>

#include "server/execution/command.h"

namespace cartwheel {

void ClientTrackingCommand(Call& call);
void ClientCachingCommand(Call& call);
void ClientGetRedirCommand(Call& call);
void ClientTrackingInfoCommand(Call& call);

// The client that gets the session's invalidations. 0: the session itself; -1: it does not track.
int64_t RedirectOf(const Session& session);

}  // namespace cartwheel
