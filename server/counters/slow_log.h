// SlowLog: the last commands that have reached a limit. COMMANDLOG has three such logs: of slow
// commands, which SLOWLOG shows too, of large requests, and of large replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "commands/command_row.h"

namespace cartwheel {

struct SlowCommand {
  int64_t id = 0;  // keeps growing after RESET
  int64_t wall_s = 0;
  int64_t amount = 0;  // microseconds or bytes
  const CommandRow* row = nullptr;
  std::string words;    // packed (server/counters/shown_words.h), with their secrets
  std::string address;  // of the client
  std::string name;
};

class SlowLog {
 public:
  // Drops the oldest entries beyond `most`, and returns the new one, or nullptr if `most` is 0. The
  // caller sets all but its id. On a busy node every command is slow, so it reuses old strings.
  SlowCommand* Add(uint64_t most) {
    const int64_t id = next_id_++;
    SlowCommand command;
    for (; !commands_.empty() && commands_.size() >= most; commands_.pop_back())
      command = std::move(commands_.back());
    if (most == 0) return nullptr;
    command.id = id;
    return &commands_.emplace_front(std::move(command));
  }
  void Clear() { commands_.clear(); }
  // The newest first.
  const std::deque<SlowCommand>& commands() const { return commands_; }

 private:
  std::deque<SlowCommand> commands_;
  int64_t next_id_ = 0;
};

}  // namespace cartwheel
