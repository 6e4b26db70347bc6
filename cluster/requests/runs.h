// Runs takes the runs of this node's clients (docs/internals/runs.md). The only member of a ring
// runs them in place. A larger ring puts each command into a batch, or else begins its operation.
#pragma once

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/api/run.h"
#include "cluster/programs/forwarding/program_batches.h"
#include "cluster/programs/in_place/runner.h"
#include "cluster/quorum/reads/reads.h"
#include "cluster/quorum/writes/write_batches.h"
#include "cluster/quorum/writes/writes.h"

namespace cartwheel {

class Runs {
 public:
  struct Parts {
    const HandOver* hand_over;
    const RoundLines* lines;
    const ClientWaker* waker;
    Runner* runner;
    Reads* reads;
    Writes* writes;
    WriteBatches* puts;
    Forwarder* forwarder;
    ProgramBatches* batches;
  };

  Runs(NodeContext* context, const Parts& parts) : context_(context), parts_(parts) {}

  // The node is ready.
  RunPlace Place() const;
  // These two need RunPlace::kHere.
  Ran RunHere(const NodeStep& step, const CommandRun& run, OnRan on_ran);
  // Answers the client and returns true, if the program can run at once.
  bool TryRunHere(const NodeStep& step, uint64_t client, const ProgramOperation& operation);
  // Needs RunPlace::kInBatches.
  void Start(const NodeStep& step, const SentRun& sent);
  // What the command with that index is by itself.
  ClientOp OperationOf(const Now& now, const SentRun& sent, size_t index) const;

 private:
  class HereHost;

  void StartRead(const NodeStep& step, uint64_t client, const CommandRun& run,
                 const CommandRun::Command& command);
  void StartPut(const NodeStep& step, uint64_t client, const CommandRun& run,
                const CommandRun::Command& command);
  void StartProgram(const NodeStep& step, uint64_t client, const CommandRun& run,
                    const CommandRun::Command& command);
  size_t LookAhead(std::span<const CommandRun::Command> commands) const;
  void Count(const CommandRun& run, const CommandRun::Command& command,
             const ProgramOutcome& outcome);

  NodeContext* context_;
  Parts parts_;
};

// Whether a read here could make a whole collection travel. It can if this node is no replica of
// the key. It also can if the key is a large open collection, because the read may meet a write on
// its way. And only a home reads a part of a large string without the rest.
bool ReadsBetterAtHome(NodeContext* context, const KeyRef& key, KeyNeed wanted);

}  // namespace cartwheel
