// Some programs hide -CROSSSLOT from their users. So a node logs the first one of each spread
// database, and tells its peers, for `cartwheelctl status` and the console. The loop's thread only.
#pragma once

#include <cstdint>

#include "server/execution/server.h"

namespace cartwheel {

// A client of that database gets this failure, which may be of any kind.
void NoteCrossSlot(Server* server, uint32_t db, const Answer& failure);
// Forgets the databases that stay together by now, and renews the node's Notices.
void TellCrossSlots(Server* server);

}  // namespace cartwheel
