// RoundRunner runs a round that is voted or confirmed. It loads the keys, and runs the programs one
// after the other. The Runner stores their changes. All of this happens within one step, so
// nothing runs in between. Programs that cannot run now move to the next round.
#pragma once

#include <memory>

#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_checks.h"
#include "cluster/programs/rounds/round_verdict.h"
#include "cluster/programs/rounds/round_writer.h"
#include "cluster/programs/rounds/slices.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/programs/waiting/client_waker.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RoundRunner {
 public:
  RoundRunner(NodeContext* context, OperationTable* operations, RoundLines* lines,
              RoundAnswers* answers, Slices* slices, ClientWaker* waker, RoundWriter* writer,
              Runner* runner)
      : context_(context),
        operations_(operations),
        lines_(lines),
        answers_(answers),
        slices_(slices),
        waker_(waker),
        writer_(writer),
        runner_(runner),
        checks_(context, operations, lines, answers) {}

  // Returns GoOn if the round has run. Its writes have not left yet.
  RoundVerdict Run(const NodeStep& step, Operation* op);
  // Moves the programs from `first` on to a new round, which runs next. This happens if that
  // program is long, or has named an unconfirmed key. It also happens if the earlier programs have
  // written much.
  void RunLater(const NodeStep& step, Operation* op, size_t first);

 private:
  bool MayWakeClients(const Round& round) const;
  void RunBatched(const NodeStep& step, Operation* op);
  bool TryRunLone(const NodeStep& step, Operation* op);
  RoundVerdict LoadKeys(const NodeStep& step, Operation* op, Copies* copies);
  RoundVerdict OnUnreadable(const NodeStep& step, Operation* op, const KeyName& key,
                            const Status& error);
  bool LoadLate(const NodeStep& step, Operation* op, const KeyName& name, Copies* copies);
  size_t RunPrograms(const NodeStep& step, Operation* op, const std::shared_ptr<Copies>& copies);
  bool RunInline(const NodeStep& step, const Operation& op, Round::Entry* entry);

  NodeContext* context_;
  OperationTable* operations_;
  RoundLines* lines_;
  RoundAnswers* answers_;
  Slices* slices_;
  ClientWaker* waker_;
  RoundWriter* writer_;
  Runner* runner_;
  RoundChecks checks_;
};

}  // namespace cartwheel
