// The ring stores the scripts that clients have sent, in a database of its own. So EVALSHA works
// through any node, even one that was away. A script of SCRIPT LOAD is a key, under its SHA1. Those
// that only EVAL has brought share one hash, which drops the oldest (docs/internals/memory.md).
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "commands/scripting/script_engine.h"
#include "server/execution/command.h"
#include "server/scripts/stored_scripts.h"

namespace cartwheel {

inline ScriptEngine& ScriptsOf(Call& call) { return *call.server().node->services().scripts; }

// Returns the write that brings the script to its place, or nothing if it needs none. `wanted` is
// kLoaded for SCRIPT LOAD, and kEvaluated for EVAL.
std::optional<AnyOperation> StoreOf(Call& call, const Script& script, ScriptPlace wanted);
// Returns the place of the script that this write has stored, or that this search has found.
// Nothing if it has failed. Also notes the scripts that the write has dropped from the ring.
std::optional<ScriptPlace> TakePlace(Call& call, const Answer& answer);
// False if a cache would evict too many keys for further scripts of SCRIPT LOAD.
bool HasRoomToLoad(const Server& server);
void NoteStored(Call& call, const Script& script, ScriptPlace place);
// Whether this node may run the script by its SHA1.
bool IsLoaded(Call& call, const Script& script);
// Whether this node has the script, and EVAL would not store it. The ring may have dropped it.
bool IsEvaluatedHere(Call& call, std::string_view sha);

// A script or function that can run without a read or a write of the ring's scripts.
struct ReadyScript {
  size_t text_bytes = 0;
  bool only_reads = false;
  std::string function = {};  // for an FCALL: its CalledFunction
};
// `word` is the command's first argument. If that names the script, the engine pins it.
std::optional<ReadyScript> FindReadyScript(Server* server, uint32_t db, const Command& command,
                                           std::string_view word);
// The share of the catalog's lease that has passed. 1 if the catalog lacks the function.
double UsedLease(const Server& server, uint32_t db, std::string_view function);
inline constexpr double kLeaseRenewedAt = 0.8;

ReadOperation SearchFor(Call& call, std::string_view sha);
// Runs `command`, HGET or HEXISTS, for each of these among the scripts of EVAL.
ProgramOperation SearchAmongEvaluated(Call& call, std::string_view command,
                                      std::span<const std::string_view> shas);
// Joins the searches for the script's text in all its places.
void JoinSearches(Call& call, std::string_view sha, Joined done);
// The text that a search has found.
std::optional<std::string_view> FoundText(Call& call, const Answer& answer);

// Whether the named script or function declares that it only reads. False if this node does not
// know it yet.
bool OnlyReads(const Server& server, const Command& command, std::string_view name);

// Gives the node's engine its budgets of memory. Call it again when the options change.
void BoundScripts(Server* server);
// Starts the timers that free flushed scripts and idle libraries. A node that only runs them for
// other nodes sees no command that would do so.
void StartFreeingScripts(Server* server);

// SCRIPT KILL and FUNCTION KILL. As in Redis, the command waits until a running script has ended or
// has reached busy-reply-threshold.
void KillScripts(Call& call);

// The ring stores the libraries of functions in one hash, from name to text. The search notes its
// time in the call's counter.
ReadOperation SearchForLibraries(Call& call);
inline Now TimeOfSearch(const Call& call) { return {call.counter, 0}; }
FunctionCatalog::Texts FoundLibraries(Call& call, ReadAnswer* read);
// Brings the node's catalog up to the libraries that a search has found.
void TakeFoundLibraries(Call& call, ReadAnswer* read);
// Call it while the catalog equals `found`. Nothing if a page of that cannot be read.
std::optional<FunctionCatalog::Mark> MarkOfLibraries(const Object& found,
                                                     std::set<std::string> names);
Key LibrariesKey();

}  // namespace cartwheel
