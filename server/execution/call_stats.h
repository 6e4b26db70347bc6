// These functions count commands in the server's CommandStats. A command's time runs from its start
// until its reply is complete, so it includes the replicas' time. The loop's thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/execution/server.h"

namespace cartwheel {

// What the statistics need of a command that outlives its words.
struct KeptWords {
  void Keep(const Server& server, const Command& command, std::span<const std::string_view> words);
  void Clear() {
    shown.clear();
    if (!keys.empty()) std::string().swap(keys);
  }

  std::string shown;  // server/counters/shown_words.h
  std::string keys;   // server/execution/key_load.h
  uint64_t request_bytes = 0;
};

struct Finished {
  const Command* command;
  const Session* session;
  uint32_t db;
  int64_t duration_us;  // from the start to the complete reply, replicas' time included
  uint64_t request_bytes;
  uint64_t reply_bytes;
  std::span<const std::string_view> words;
  const KeptWords* kept = nullptr;  // stands for the words if those are empty
};

// Call it when the options change, and when HOTKEYS starts or stops.
void FollowStatsSettings(Server* server);

// Once for every call that was executed. `failed`: it answered with an error.
void NoteFinished(Server* server, const Finished& finished, bool failed);
// For a command that was refused before its handler ran.
void NoteRejected(Server* server, const Command& command);
// For every error reply. `line` has no leading '-'.
void NoteError(Server* server, std::string_view line);

// CONFIG RESETSTAT: resets the counters. SLOWLOG and LATENCY's events have their own RESET.
void ResetStats(Server* server);

// --- the commands of runs

// Counts a command and its error. This is all that most commands cost.
void CountReplied(Server* server, const Command& command, std::string_view reply,
                  int64_t duration_us);
// Whether a log or a count of keys may want such a command.
inline bool IsNotable(const Server& server, int64_t duration_us, uint64_t reply_bytes) {
  // A negative limit becomes one that nothing reaches.
  return reply_bytes >= server.stats.notable_reply_bytes ||
         static_cast<uint64_t>(duration_us) >=
             static_cast<uint64_t>(server.options.slowlog_slower_than_us);
}
void NoteNotable(Server* server, const Session& session, uint32_t db, const Command& command,
                 std::span<const std::string_view> words, int64_t duration_us,
                 uint64_t reply_bytes);
// All three, for a command that is no transaction.
[[gnu::always_inline]] inline void NoteReplied(Server* server, const Session& session,
                                               const CommandRun& run,
                                               const CommandRun::Command& command,
                                               std::string_view reply, int64_t duration_us) {
  const Command& row = AsCommand(*command.row);
  CountReplied(server, row, reply, duration_us);
  if (IsNotable(*server, duration_us, reply.size())) [[unlikely]]
    NoteNotable(server, session, command.db, row, run.WordsOf(command), duration_us, reply.size());
}

}  // namespace cartwheel
