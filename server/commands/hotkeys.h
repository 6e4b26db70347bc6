// HOTKEYS START and GET without a client's call, for the console's requests over the bus.
#pragma once

#include "protocol/reply_writer.h"
#include "server/execution/server.h"
#include "server/hotkeys/hot_keys.h"

namespace cartwheel {

// Does nothing while a tracking runs.
void StartHotKeys(Server* server, HotKeys::Settings settings);
// The reply of HOTKEYS GET, with only the keys that the user may read.
void WriteHotKeysReport(const Server& server, const User& user, ReplyWriter reply);

}  // namespace cartwheel
