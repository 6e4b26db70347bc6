// Programs of clients: the server carries out a command on keys (commands/).
//   - A command that reads one key reads its replicas and runs on this node.
//   - Any other command runs at the home of its slot, where several keys are one moment.
//   - If its keys lie in several slots, this node reads them, runs the command, and writes each
//   key.
#pragma once

#include <memory>
#include <string>

#include "commands/program_call.h"
#include "commands/slicer.h"
#include "server/execution/command.h"

namespace cartwheel {

// The handler of every command that has a program.
void RunProgram(Call& call);
// Whether RunProgram sends the command to the home of its one key, so that it may follow others
// there without waiting for them.
bool RunsAtHome(const Command& command);

// The program has run. If the workspace misses keys, the program has done nothing.
using AfterRun = void (*)(Call& call, Workspace* workspace, ProgramOutcome* outcome);
struct LocalRunState : CallState {
  std::shared_ptr<SlicedCall> sliced;
  AfterRun then = nullptr;
};
// Runs a program on this node, in slices if it is long. The call's state must be a LocalRunState.
// If the program is killed, the client gets an error and `then` is not called.
void RunLocally(Call& call, const ProgramCall& program, Workspace&& workspace, AfterRun then);

// Whether all keys of the call share a slot. True for none.
bool ShareSlot(const Server& server, const ProgramCall& program);
// Answers the client with what came of its command, and does what NoteOutcome does.
void ReplyWith(Call& call, ProgramOutcome& outcome);
// Counts what came of programs, and tells subscribers. The reply is not written.
void NoteOutcome(Call& call, const ProgramOutcome& outcome);
// The settings with which programs run on this node.
ProgramSettings SettingsOf(const Server& server);

}  // namespace cartwheel
