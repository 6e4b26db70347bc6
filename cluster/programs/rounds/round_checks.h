// RoundChecks decides whether a round may run now. It refuses the programs that are too late, that
// lack a majority, that a witness has denied, that follow one that went back, or that find no room.
// It makes the round wait for earlier writes and for memory.
#pragma once

#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_verdict.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RoundChecks {
 public:
  RoundChecks(NodeContext* context, OperationTable* operations, RoundLines* lines,
              RoundAnswers* answers)
      : context_(context), operations_(operations), lines_(lines), answers_(answers) {}

  // Returns GoOn if the round's remaining programs may run. A batched round unfolds, unless it
  // passes every check.
  RoundVerdict Admit(const NodeStep& step, Operation* op);
  // Whether the round's keys need no copies.
  bool MayRunInPlace(const Operation& op) const;

 private:
  bool MayRunBatched(const NodeStep& step, const Operation& op);
  RoundVerdict AfterPause(const NodeStep& step, Operation* op);
  bool LacksMajority(const Operation& op) const;
  RoundVerdict RefuseDeciding(const NodeStep& step, Operation* op);
  RoundVerdict RefuseDenied(const NodeStep& step, Operation* op);
  RoundVerdict RefuseFollowers(const NodeStep& step, Operation* op);
  RoundVerdict CheckRoom(const NodeStep& step, Operation* op);
  bool HasExcerpts(const NodeStep& step, Operation* op);
  RoundVerdict AwaitMemory(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  RoundAnswers* answers_;
};

}  // namespace cartwheel
