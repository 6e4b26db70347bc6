// BatchHome takes the batches that run on this node (docs/internals/runs.md). Batches whose slots
// have the same nodes share a round, which keeps their commands in flat arrays. That round stands
// in the lines of its slots like any other. A command whose slot is busy with other work goes to
// Home as a program of its own. A blocking pop that will probably find work joins such a round,
// too.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string_view>

#include "cluster/api/run.h"
#include "cluster/programs/home/home.h"
#include "cluster/programs/waiting/client_waker.h"

namespace cartwheel {

class BatchHome {
 public:
  BatchHome(NodeContext* context, OperationTable* operations, RoundLines* lines,
            const ClientWaker* waker, Home* home)
      : context_(context), operations_(operations), lines_(lines), waker_(waker), home_(home) {}

  // This node is the home of the first command's slot, and a replica. `head` is that command's.
  // Returns false, and takes nothing, if the commands are malformed or their slots have other
  // nodes.
  bool Run(const NodeStep& step, const ProgramHead& head, std::string_view commands);
  // As Home::Run.
  void RunOne(const NodeStep& step, const ProgramHead& head, Bytes&& call);

 private:
  // Fills the run with the pop, whose words lie in `call`.
  bool ReadPop(const ProgramHead& head, std::string_view call, CommandRun* run) const;
  bool HasWork(const CommandRun& run) const;
  void Add(const NodeStep& step, Batched::Part part, uint64_t list, CommandRun run);
  bool Locate(CommandRun* run, uint64_t list) const;
  Operation* RoundFor(const NodeStep& step, const ProgramHead& head, uint64_t list);
  bool Enter(Operation* op, const CommandRun& run, const CommandRun::Command& command);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  const ClientWaker* waker_;
  Home* home_;
  // The newest round for each GroupOfSlot. Only that takes commands, so the rounds have one order
  // in all lines.
  absl::flat_hash_map<uint64_t, uint64_t> newest_;
  CommandRun spare_;
};

}  // namespace cartwheel
