// Slices looks after the round of a long program, and the rounds that wait behind it
// (docs/internals/programs.md). The program runs in slices on copies of its keys. Then
// the round confirms the keys again. If they are unchanged, the round stores the program's writes.
// Otherwise the program runs again. The state of a run is in Round::sliced.
#pragma once

#include <vector>

#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_verdict.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Slices {
 public:
  Slices(NodeContext* context, OperationTable* operations, const RoundLines* lines,
         const HandOver* hand_over, RoundAnswers* answers)
      : context_(context),
        operations_(operations),
        lines_(lines),
        hand_over_(hand_over),
        answers_(answers) {}

  // The round has loaded these versions. Returns GoOn if the round now holds the results of a run
  // on them. Otherwise a run begins, or the round is refused.
  RoundVerdict TakeResults(const NodeStep& step, Operation* op, const Copies& loaded);

  // The round is in Stage::kSliced, and its time has come. Returns GoOn unless the run must end.
  RoundVerdict CheckRun(const NodeStep& step, const Operation& op) const;
  // Follows CheckRun. Keeps the slot's rounds alive, and looks whether the run is done.
  RoundVerdict Continue(const NodeStep& step, Operation* op);

 private:
  void BeginRun(const NodeStep& step, Operation* op, const Copies& loaded);
  bool MustMove(const Operation& op) const;
  void KeepAlive(const NodeStep& step, Operation* op, size_t bytes);
  RoundVerdict EndRun(Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  const RoundLines* lines_;
  const HandOver* hand_over_;
  RoundAnswers* answers_;
};

}  // namespace cartwheel
