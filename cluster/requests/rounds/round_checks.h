// RoundChecks decides whether a round with confirmed keys may run now. It refuses the programs that
// are too late, that a witness has denied, or that find no room. It makes the round wait for
// earlier writes and for memory.
#pragma once

#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/rounds/round_answers.h"
#include "cluster/requests/rounds/round_lines.h"
#include "cluster/requests/rounds/round_verdict.h"

namespace cartwheel {

class RoundChecks {
 public:
  RoundChecks(NodeContext* context, OperationTable* operations, RoundLines* lines,
              RoundAnswers* answers)
      : context_(context), operations_(operations), lines_(lines), answers_(answers) {}

  // Returns GoOn if the round's remaining programs may run. A batched round unfolds, unless it
  // passes every check.
  RoundVerdict Admit(const NodeStep& step, Operation* op);

 private:
  bool MayRunBatched(const NodeStep& step, const Operation& op);
  RoundVerdict AfterPause(const NodeStep& step, Operation* op);
  RoundVerdict RefuseDenied(const NodeStep& step, Operation* op);
  RoundVerdict CheckRoom(const NodeStep& step, Operation* op);
  bool HasExcerpts(const NodeStep& step, Operation* op);
  RoundVerdict AwaitMemory(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  RoundAnswers* answers_;
};

}  // namespace cartwheel
