// Key load: divides what a command has cost among its keys, for HOTKEYS and CLUSTER SLOT-STATS.
// server/execution/call_stats.h calls it, and only while one of those counts. The loop's thread
// only.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "server/counters/load.h"
#include "server/execution/server.h"

namespace cartwheel {

// nullptr unless HOTKEYS is between START and STOP.
inline HotKeys* TrackingHotKeys(const Server& server) {
  return server.hot_keys != nullptr && !server.hot_keys->ended() ? server.hot_keys.get() : nullptr;
}
inline bool CountsKeys(const Server& server) { return server.stats.counts_keys; }

// Counts a command with its words.
void CountLoad(Server* server, uint32_t db, const Command& command,
               std::span<const std::string_view> words, const Load& load);

// For a command that outlives its words: PackKeys keeps its keys, and CountPackedLoad counts it.
void PackKeys(const Command& command, std::span<const std::string_view> words, std::string* packed);
void CountPackedLoad(Server* server, uint32_t db, std::string_view packed, const Load& load);

// A transaction's time is that of its EXEC, which names no key. These divide that time among the
// keys of its commands.
void ShareExecTime(Server* server, uint32_t db, const std::deque<QueuedCommand>& commands,
                   int64_t duration_us);
void ShareExecTime(Server* server, const CommandRun& run, const CommandRun::Command& transaction,
                   int64_t duration_us);

}  // namespace cartwheel
