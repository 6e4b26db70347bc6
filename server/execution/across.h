// The server's side of a transaction across slots (docs/internals/across.md). The core divides a
// call among the homes of its slots. No home can run a command that *spans* slots, such as RENAME.
// So this node reads its keys and runs it. The call then carries its result, and watches the keys.
#pragma once

#include <cstdint>
#include <string>

#include "commands/program_call.h"
#include "server/execution/command.h"

namespace cartwheel {

// Runs the program as one transaction. The continuation gets the answer of an EXEC in one slot.
// With Scattered nothing is written, and the commands can run only without isolation.
// The continuation finds the call's state as it was.
void RunAcross(Call& call, ProgramCall program, uint8_t r, uint8_t w, Continuation then);

}  // namespace cartwheel
