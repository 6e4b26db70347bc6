// RunBuilder takes one run from a connection's input, without copying it (docs/internals/runs.md).
// The Pipeline has admitted the first command. The run ends before a command that is no call on
// keys, is not admitted, or must wait for earlier calls of the connection. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/request_parser.h"
#include "server/execution/client_run.h"
#include "server/pipeline/admission.h"
#include "server/pipeline/call_queue.h"

namespace cartwheel {

class RunBuilder {
 public:
  using Words = CommandRun::Words;

  static bool MayBeFirst(const Command& command) {
    return MayBeInRun(command) || command.name == "multi" || PopsOrWaits(command);
  }

  // It fills Server::run.
  RunBuilder(Server* server, const Session* session, const RequestParser* parser, CallQueue* calls,
             RunPlace place);

  // Returns false if not even the first command can be in a run.
  bool Build(const Command& first, Words words, Admission* admission, size_t most_commands);
  // The commands whose replies may be large.
  size_t reads() const { return reads_; }
  // Those of them that only read, and so have a ReplyBound.
  size_t bounded_reads() const { return bounded_reads_; }
  bool has_pops() const { return has_pops_; }
  // As in RunPlan::Setting.
  size_t first_waiting() const { return first_waiting_; }

 private:
  size_t MostBytes() const;
  const Command* SkimNext();
  bool Add(const Command& command);
  bool Describe(const Command& command, CommandRun::Command* next);
  bool TakeScript(const Command& command, CommandRun::Command* next);
  bool TakeTransaction(CommandRun::Command* next);
  bool SuitsTracking(const CommandRun::Command& next) const;
  bool MayTravel(CommandRun::Command* next);
  bool MayFollowEarlierCalls(CommandRun::Command* next);
  bool WaitsWithinRun(const CommandRun::Command& next);
  bool HasColdKey(const CommandRun::Command& next) const;
  bool StaysInSlot(const CommandRun::Command& next) const;

  Server* const server_;
  const Session* const session_;
  const RequestParser* const parser_;
  CallQueue* const calls_;
  const RunPlace place_;
  ClientRun& run_;
  const uint8_t flags_;     // of all commands
  const ReplyBound bound_;  // of those that only read
  Admission* admission_ = nullptr;
  bool has_pops_ = false;
  // The command that was skimmed last. Its words are the last ones of the run.
  const Command* last_ = nullptr;
  size_t last_word_ = 0;  // the index of its first word
  size_t end_ = 0;        // in the input
  size_t parts_ = 0;      // ClientRun::kMostParts
  size_t reads_ = 0;
  size_t bounded_reads_ = 0;
  size_t first_waiting_ = SIZE_MAX;
  size_t most_reads_ = 1;
  bool takes_writes_ = true;
};

}  // namespace cartwheel
