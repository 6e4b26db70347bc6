// The ring remembers when its last backup was complete, for a metric and an alert. The loop's
// thread only.
#pragma once

#include "server/execution/server.h"

namespace cartwheel {

// Call it when a backup of the whole ring has reached its file. It waits for nothing.
void NoteCompleteBackup(Server* server);

}  // namespace cartwheel
