// RoundDriver moves the rounds of this home through their stages (docs/internals/programs.md):
//
//   collect -> confirm      -> run         -> vote  -> store   -> answer
//              Confirmation    RoundRunner    Votes    Storing    RoundAnswers
//
// Most rounds leave out either the confirmation or the vote. It decides when a round begins, and
// what follows each stage. The named classes do the work.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/programs/rounds/confirmation.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_runner.h"
#include "cluster/programs/rounds/round_verdict.h"
#include "cluster/programs/rounds/slices.h"
#include "cluster/programs/rounds/votes.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/programs/waiting/gates.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/writes/storing.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RoundDriver {
 public:
  RoundDriver(NodeContext* context, OperationTable* operations, RoundLines* lines,
              const Gates* gates, Confirmation* confirmation, RoundRunner* runner, Slices* slices,
              RoundWriter* writer, Votes* votes, Storing* storing, RoundAnswers* answers)
      : context_(context),
        operations_(operations),
        lines_(lines),
        gates_(gates),
        confirmation_(confirmation),
        runner_(runner),
        slices_(slices),
        writer_(writer),
        votes_(votes),
        storing_(storing),
        answers_(answers) {}

  // The round has gathered the programs of a turn. It begins as soon as its slots allow it.
  void Begin(const NodeStep& step, Operation* op);
  // A batched round has waited for its slots for a while.
  void OnWaited(const NodeStep& step, Operation* op);
  // If no round of the slot is asking, begins the next one.
  void AskNext(const NodeStep& step, uint16_t slot);
  // The round confirms its keys anew, and ignores answers to its earlier questions.
  void ConfirmAgain(const NodeStep& step, Operation* op);
  // The round is in Stage::kFetching, and its keys are in memory now.
  void OnFetched(const NodeStep& step, Operation* op);
  // Runs or refuses the round, unless its confirmation still waits.
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);
  // The round's keys are confirmed, or need not be.
  void Run(const NodeStep& step, Operation* op);
  // The round is in Stage::kSliced, and its time has come.
  void OnSlicesDue(const NodeStep& step, Operation* op);
  // The round is in Stage::kVoting, or was until now.
  void AfterVote(const NodeStep& step, Operation* op, Tally tally);
  // Begins the next rounds of the slots whose votes have ended. Call it after the plain writes that
  // have waited for those votes: a hot key is otherwise never free.
  void AskFreedSlots(const NodeStep& step);
  bool has_freed_slots() const { return !freed_slots_.empty(); }
  // A replica has stored the round's writes, or has failed to.
  void CheckWrite(const NodeStep& step, Operation* op);

  // These end the round. `which` is the quorum that failed: 'R' or 'W'.
  void Refuse(const NodeStep& step, Operation* op, const ProgramResponse& refusal);
  void EndWithoutQuorum(const NodeStep& step, Operation* op, char which);

 private:
  bool MayAsk(const Operation& op) const;
  void AwaitSlots(const NodeStep& step, Operation* op);
  void Ask(const NodeStep& step, Operation* op);
  void Confirm(const NodeStep& step, Operation* op);
  void AskReplicas(const NodeStep& step, Operation* op);
  void SplitAndAsk(const NodeStep& step, Operation* op);
  void Follow(const NodeStep& step, Operation* op, const RoundVerdict& verdict);
  void RefuseLaterRounds(const NodeStep& step, uint16_t slot, ScriptKind busy);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  const Gates* gates_;
  Confirmation* confirmation_;
  RoundRunner* runner_;
  Slices* slices_;
  RoundWriter* writer_;
  Votes* votes_;
  Storing* storing_;
  RoundAnswers* answers_;
  std::vector<uint16_t> freed_slots_;
};

}  // namespace cartwheel
