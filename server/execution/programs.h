// Programs of clients: the server carries out a command on keys (commands/).
//   - A command that reads one key reads its replicas and runs on this node.
//   - Any other command runs at the home of its slot, atomically over all its keys.
//   - If the keys lie in several slots, a command that writes is a transaction (across.h). Where
//     none can run, and for reads, this node reads the keys, runs the command and writes each key.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "commands/program_call.h"
#include "commands/slicer.h"
#include "server/execution/command.h"

namespace cartwheel {

// The handler of every command that has a program.
void RunProgram(Call& call);
// Runs the program of the command's name at the home of its one key.
void RunAtHome(Call& call, uint8_t r, uint8_t w);
// The R for a write that must need no more than `w` nodes. 0 is the ring's quorum, in both places.
uint8_t ReadQuorumWithin(const Call& call, uint8_t w);
// For a write of one key that reads nothing. So it needs no more than W nodes, whatever R is.
inline void RunPlainWriteAtHome(Call& call) {
  RunAtHome(call, ReadQuorumWithin(call, call.w()), call.w());
}

// A program may name more keys while it runs. This limits how often it then runs again.
inline constexpr int kMostRuns = 16;

// The program has run. If the workspace misses keys, the program has done nothing.
using AfterRun = void (*)(Call& call, Workspace* workspace, ProgramOutcome* outcome);
struct LocalRunState : CallState {
  std::shared_ptr<SlicedCall> sliced;
  AfterRun then = nullptr;
};
// Runs a program on this node, in slices if it is long. The call's state must be a LocalRunState.
// If the program is killed, its outcome is an error.
void RunLocally(Call& call, const ProgramCall& program, Workspace&& workspace, AfterRun then);

// Runs the program of a command whose words are only keys. The command has read their objects.
// Its words are gone by now. `names` may be empty, unless a key has a resolver.
void RunOnObjects(Call& call, std::vector<Object> objects, std::vector<std::string> names);

// A home lists and counts keys only for scripts. Turns such a command into a script of one line.
void WrapInScript(const Server& server, ProgramCall::Command* command);
// Runs the call's command in that way, so that it sees one moment of its unsharded database.
void RunListingAtHome(Call& call);

// Whether all keys of the call share a slot. True for none.
bool ShareSlot(const Server& server, const ProgramCall& program);
// Writes the outcome's reply, and calls NoteOutcome.
void ReplyWith(Call& call, ProgramOutcome& outcome);
// Updates the counters and notifies subscribers. Writes no reply.
void NoteOutcome(Call& call, const ProgramOutcome& outcome);
// The settings with which programs run on this node.
ProgramSettings SettingsOf(const Server& server);

// --- for runs
KeyNeed NeedOf(const Command& command);
// The read of the command's one key has begun without this call. Lets the call await its
// ReadAnswer, and returns the id that the answer must carry.
uint64_t AwaitRead(Call& call, std::span<const std::string_view> words, bool wants_events);
// The same for a command of a run that has got the answer Scattered. The call runs it again.
uint64_t AwaitScattered(Call& call, std::span<const std::string_view> words);

// Whether the call's database is strict, or switches. All its commands then run at the home.
bool IsInStrictDatabase(const Call& call);

}  // namespace cartwheel
