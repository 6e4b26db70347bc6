// CommandStats: calls, times, refusals and errors, for INFO, SLOWLOG and LATENCY.
// server/execution/call_stats.h counts them. Plain data, for the loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/counters/coarse_times.h"
#include "server/counters/latency_events.h"
#include "server/counters/latency_histogram.h"
#include "server/counters/load.h"
#include "server/counters/slow_log.h"
#include "server/table/command_table.h"

namespace cartwheel {

struct CommandCounters {
  uint64_t calls = 0;
  int64_t us = 0;          // of all calls together
  uint64_t rejected = 0;   // refused before they ran
  uint64_t failed = 0;     // ran, and answered with an error
  LatencyHistogram times;  // while latency-tracking is on
  CoarseTimes coarse;
};

struct CommandStats {
  // Clients may choose the names of errors. Past this many, NoteError adds only a few more codes.
  static constexpr size_t kMostErrorKinds = 128;

  std::vector<CommandCounters> commands{CommandCount()};  // by Command::id
  std::map<std::string, uint64_t, std::less<>> errors;    // by code, "ERR"
  SlowLog slow_log;
  SlowLog large_requests;
  SlowLog large_replies;
  LatencyEvents latency;
  std::vector<Load> slots;              // empty unless CLUSTER SLOT-STATS counts
  uint64_t net_bytes_before_reset = 0;  // HOTKEYS goes on counting after CONFIG RESETSTAT

  // FollowStatsSettings derives these two, so that a command needs only one comparison.
  bool counts_keys = false;
  uint64_t notable_reply_bytes = 0;  // 0 while every command is of interest
};

}  // namespace cartwheel
