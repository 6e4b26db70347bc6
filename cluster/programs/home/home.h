// Home takes the programs that run on this node, and collects them in rounds
// (docs/internals/programs.md). The programs of one turn share a round if their slots have
// the same nodes. RoundDriver does the rest.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_driver.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/programs/waiting/gates.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Home {
 public:
  Home(NodeContext* context, OperationTable* operations, RoundLines* lines, Gates* gates,
       RoundAnswers* answers, RoundDriver* driver)
      : context_(context),
        operations_(operations),
        lines_(lines),
        gates_(gates),
        answers_(answers),
        driver_(driver) {}

  // Joins the program to the slot's open round, or to one that begins at the end of this turn.
  void Run(const NodeStep& step, const ProgramHead& head, Bytes&& call);
  // Returns an empty round that begins at the end of this turn. It stands in no line yet.
  Operation* AddGathering(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w);
  // If all woken clients of the slot have come, opens its gate.
  void OpenIfAllCame(const NodeStep& step, uint16_t slot);
  // The gate is open. The programs of its clients run in the order in which the home woke them.
  // All other programs follow.
  void RunWoken(const NodeStep& step, uint16_t slot, Gate gate);

  // Begins the rounds that this turn has collected.
  void EndTurn(const NodeStep& step);
  bool HasCollected() const { return !gathering_.empty(); }

 private:
  Operation* GatheringFor(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w);
  bool Join(const NodeStep& step, Operation* op, Round::Entry&& entry);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  Gates* gates_;
  RoundAnswers* answers_;
  RoundDriver* driver_;
  std::vector<uint64_t> gathering_;  // rounds that begin at the end of this turn
};

}  // namespace cartwheel
