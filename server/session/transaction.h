// Transaction: a connection's queued commands between MULTI and EXEC, and its watched keys. When
// all keys share a slot, their commands run at the slot's home as one program. They are then
// isolated, and WATCH is exact. Over several slots each takes effect after those before it.
// Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/table/command_table.h"

namespace cartwheel {

struct QueuedCommand {
  const Command* command;
  std::vector<std::string> words;
  // The command has run at home with the others, and this is its reply.
  std::optional<std::string> reply = std::nullopt;
  std::string function = {};  // of an FCALL: a CalledFunction
  bool in_script = false;     // it is no program, so a script runs it at the home
};

// The WatchedVersion that WATCH saw, by database and key.
using WatchedKeys = std::map<std::pair<uint32_t, std::string>, uint64_t>;

struct Transaction {
  // The limit for all queued commands of a connection together.
  static constexpr size_t kMaxBytes = size_t{1} << 30;

  bool open = false;
  bool aborted = false;  // a command was refused instead of queued
  std::vector<QueuedCommand> queue;
  size_t bytes = 0;
  WatchedKeys watched;
  uint64_t layout_epoch = 0;                // Layouts::epoch at the first WATCH
  std::optional<int64_t> missing_since_us;  // when WATCH first found a key missing
};

}  // namespace cartwheel
