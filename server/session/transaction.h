// Transaction: a connection's queued commands between MULTI and EXEC, and its watched keys. The
// commands on keys run as one program: at their slot's home, or as a transaction across slots.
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
  std::string function = {};    // of an FCALL: a CalledFunction
  bool is_dyn_program = false;  // commands/siblings/dyn_programs.h
  bool publishes = false;       // within the EXEC's call
  bool unlinks = false;         // this FLUSHDB deletes Transaction::flushed
  bool is_refused = false;      // it gets -CROSSSLOT
  bool in_script = false;       // it is no program, so a script runs it at the home
};

// The WatchedVersion that WATCH saw, by database and key.
using WatchedKeys = std::map<std::pair<uint32_t, std::string>, uint64_t>;

struct Transaction {
  // A watched key takes this much beside its name.
  static constexpr size_t kWatchBytes = 96;

  // A short command takes many times its words. The queue may have room for twice its commands.
  static size_t OverheadOf(size_t words) {
    return 2 * sizeof(QueuedCommand) + words * sizeof(std::string);
  }
  size_t HeldBytes() const { return bytes + overhead_bytes + watched_bytes; }
  // A queue that has passed a bound is dropped, but goes on counting, so that it refuses all
  // others.
  size_t MemoryBytes() const { return queue.empty() ? watched_bytes : HeldBytes(); }

  bool open = false;
  bool aborted = false;              // a command was refused instead of queued
  std::optional<uint32_t> selected;  // by the last valid SELECT in the queue
  std::vector<QueuedCommand> queue;
  size_t bytes = 0;           // of the queued words
  size_t overhead_bytes = 0;  // of the queue
  size_t watched_bytes = 0;
  WatchedKeys watched;
  uint64_t layout_epoch = 0;                // Layouts::epoch at the first WATCH
  std::optional<int64_t> missing_since_us;  // when WATCH first found a key missing
  std::optional<uint16_t> publishing_slot;  // its home sends the messages
  // server/commands/queued_flush.h sets these.
  bool has_counted_keys = false;
  bool flushes_in_script = false;
  std::vector<std::string> flushed;
};

}  // namespace cartwheel
