// RunStarter begins the runs of one connection (docs/internals/runs.md). It runs them on this node,
// or sends them to their replicas. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/api/run.h"
#include "protocol/request_parser.h"
#include "server/execution/call_owner.h"
#include "server/pipeline/call_queue.h"
#include "server/pipeline/client_output.h"
#include "server/pipeline/run_builder.h"
#include "server/pipeline/unconfirmed_pops.h"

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
    UnconfirmedPops* pops;
  };
  struct First {
    const Command& command;
    std::span<const std::string_view> words;
    Admission* admission;  // it has admitted this command
    size_t most_commands;  // of the run
    size_t most_bytes;     // of its replies; the last one may pass this bound
  };

  explicit RunStarter(const Parts& parts)
      : parts_(parts), server_(parts.server), session_(parts.session) {}

  // Runs or sends that command, and perhaps some that follow. Takes those from the input, and
  // returns their number. A transaction counts as one. `stamp_us` is the time at which the next
  // command could begin.
  size_t Start(const First& first, int64_t* stamp_us);

 private:
  size_t RunHere(size_t most_bytes, int64_t* stamp_us);
  void Observe(const CommandRun::Command& command, ProgramOutcome* outcome);
  size_t Send(RunPlace place, const RunBuilder& builder, int64_t* stamp_us);
  size_t BoundReads(RunPlace place, size_t reads, Call* call);

  const Parts parts_;
  Server* const server_;
  Session* const session_;
  std::vector<KeyspaceEvent> events_;  // of the commands that have just run here
  // After a run has stopped early, the next ones are short. Its other commands are parsed again.
  size_t window_ = CommandRun::kMostCommands;
};

}  // namespace cartwheel
