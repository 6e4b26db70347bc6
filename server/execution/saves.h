// Saves: when this node writes a backup into its own directory. SAVE and BGSAVE ask for one. A ring
// of one with the memory engine also saves at its save points and before it stops, as Redis does,
// and loads that snapshot at its next start (server/process/first_load.h). The loop's thread only.
#pragma once

#include <functional>
#include <string_view>

#include "server/execution/server.h"

namespace cartwheel {

// No save may be running. At its end, the operations in `waiting_for_next` get their answers.
void BeginSave(Server* server);

// Whether a snapshot is all that can outlast this node's process.
bool IsAloneInMemory(const Server& server);
// Whether the node then also has save points.
bool KeepsSnapshot(const Server& server);
// The snapshot has what the engine has now.
void NoteSnapshotLoaded(Server* server);
// Begins a save if the node keeps a snapshot, and has reached a save point.
void SaveIfDue(Server* server);

// Holds all writes up, saves, and calls `stop`. If the save fails, the node serves on, unless
// `forces` is set. Either way, the operations in `waiting_for_stop` then get their answers.
void SaveAndStop(Server* server, bool forces, std::function<void()> stop);
// Gives that stop up, and logs why.
void AbortStop(Server* server, std::string_view why);

}  // namespace cartwheel
