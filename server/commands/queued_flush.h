// A flush is a decision of the ring, so it cannot be one step with other commands. Before such
// commands, an EXEC's FLUSHDB of a small database deletes each key instead. An unsharded database
// lists its keys in a script. For a sharded one, this node lists them first.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

// Notes in the call's Transaction how its FLUSHDB can run, and then calls `then`. Returns false,
// and does nothing, if that is known already or there is no such way.
bool PrepareFlush(Call& call, Joined then);

}  // namespace cartwheel
