// RunStarter makes runs of one connection's commands (docs/internals/runs.md). The Pipeline has
// admitted the first command. What it has checked of the connection also holds for the commands
// that follow in the input. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "cluster/api/run.h"
#include "protocol/request_parser.h"
#include "server/execution/call_owner.h"
#include "server/pipeline/call_queue.h"
#include "server/pipeline/client_output.h"

namespace cartwheel {

class RunStarter {
 public:
  struct Parts {
    Server* server;
    CallOwner* owner;
    Session* session;
    RequestParser* parser;
    CallQueue* calls;
    ClientOutput* output;
  };
  struct First {
    const Command& command;
    std::span<const std::string_view> words;
    KeyOrder::Verdict verdict;
    size_t most_commands;  // of the run
    size_t most_bytes;     // of its replies; the last one may pass this bound
  };

  explicit RunStarter(const Parts& parts)
      : parts_(parts), server_(parts.server), session_(parts.session) {}

  // Runs or sends that command, and perhaps some that follow. Returns how many, and takes those
  // from the input. `stamp_us` is the time at which the next command could begin.
  size_t Start(const First& first, int64_t* stamp_us);

 private:
  using Words = std::span<const std::string_view>;

  bool MayRun() const;
  bool MayHaveFollowers() const;
  size_t MostCommandBytes() const;
  void AddFollowers(RunPlace place, size_t most);
  const Command* FindFollower(Words words) const;
  bool Add(RunPlace place, const Command& command, size_t first_word,
           std::optional<KeyOrder::Verdict> verdict);
  bool MayRunHere(const Command& command, Words words) const;
  bool MayTravel(const Command& command, KeyOrder::Verdict verdict, CommandRun::Command* next);
  size_t RunHere(size_t most_bytes, int64_t* stamp_us);
  size_t Send(int64_t* stamp_us);
  void NoteBegun(size_t commands);

  const Parts parts_;
  Server* const server_;
  Session* const session_;
  // After a run has stopped early, the next ones are short. Its other commands are parsed again.
  size_t window_ = CommandRun::kMostCommands;
};

}  // namespace cartwheel
