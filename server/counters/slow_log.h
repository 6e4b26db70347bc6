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
  // Gives the entry an id. Drops the oldest entries beyond `most`.
  void Add(SlowCommand&& command, uint64_t most) {
    command.id = next_id_++;
    commands_.push_front(std::move(command));
    while (commands_.size() > most) commands_.pop_back();
  }
  void Clear() { commands_.clear(); }
  // The newest first.
  const std::deque<SlowCommand>& commands() const { return commands_; }

 private:
  std::deque<SlowCommand> commands_;
  int64_t next_id_ = 0;
};

}  // namespace cartwheel
