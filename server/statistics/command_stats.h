// Command statistics: calls, times, refusals and errors, for INFO, SLOWLOG and LATENCY. The
// pipeline calls these functions, on the loop's thread only. A command's time runs from its start
// until its reply is complete, so it includes the replicas' time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/execution/command_table.h"
#include "server/statistics/coarse_times.h"
#include "server/statistics/latency_events.h"
#include "server/statistics/latency_histogram.h"
#include "server/statistics/slow_log.h"

namespace cartwheel {

struct Server;
struct Session;

struct Finished {
  const Command* command;
  const Session* session;
  int64_t duration_us;     // from the start to the complete reply, replicas' time included
  bool failed;             // it answered with an error
  std::string_view words;  // packed (server/statistics/shown_words.h) if slow, else empty
};

struct CommandCounters {
  uint64_t calls = 0;
  int64_t us = 0;          // of all calls together
  uint64_t rejected = 0;   // refused before they ran
  uint64_t failed = 0;     // ran, and answered with an error
  LatencyHistogram times;  // while latency-tracking is on
  CoarseTimes coarse;
};

struct CommandStats {
  // At most this many kinds of error are counted, because clients may choose their names.
  static constexpr size_t kMostErrorKinds = 128;

  std::vector<CommandCounters> commands{CommandCount()};  // by Command::id
  std::map<std::string, uint64_t, std::less<>> errors;    // by code, "ERR"
  SlowLog slow_log;
  LatencyEvents latency;
};

// Once for every command that was executed.
void NoteFinished(Server* server, const Finished& finished);
// For a command that was refused before its handler ran.
void NoteRejected(Server* server, const Command& command);
// For every error reply. `line` has no leading '-'.
void NoteError(Server* server, std::string_view line);

// CONFIG RESETSTAT: resets the counters. SLOWLOG and LATENCY's events have their own RESET.
void ResetStats(Server* server);

}  // namespace cartwheel
