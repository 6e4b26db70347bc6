// These functions count commands in the server's CommandStats. A command's time runs from its start
// until its reply is complete, so it includes the replicas' time. The loop's thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/execution/server.h"

namespace cartwheel {

struct Finished {
  const Command* command;
  const Session* session;
  int64_t duration_us;     // from the start to the complete reply, replicas' time included
  bool failed;             // it answered with an error
  std::string_view words;  // packed (server/counters/shown_words.h) if slow, else empty
};

// Once for every command that was executed.
void NoteFinished(Server* server, const Finished& finished);
// For a command that was refused before its handler ran.
void NoteRejected(Server* server, const Command& command);
// For every error reply. `line` has no leading '-'.
void NoteError(Server* server, std::string_view line);

// CONFIG RESETSTAT: resets the counters. SLOWLOG and LATENCY's events have their own RESET.
void ResetStats(Server* server);

// Whether SLOWLOG takes a command of that duration.
bool IsSlow(const Server& server, int64_t duration_us);
// Counts a finished command of a run, and its error. Only a slow one needs its words.
void NoteReplied(Server* server, const Session& session, const Command& command,
                 std::span<const std::string_view> words, std::string_view reply,
                 int64_t duration_us);

}  // namespace cartwheel
