// BatchRunner runs the commands of a batched round whose keys are confirmed. It gives them to a
// Runner, and collects their replies, their receipts and their writes (docs/internals/runs.md).
#pragma once

#include <cstddef>

#include "cluster/requests/in_place/runner.h"
#include "cluster/requests/operations/operation.h"
#include "cluster/requests/rounds/round_writer.h"

namespace cartwheel {

class BatchRunner final : private RunHost {
 public:
  // Without `has_receipts`, the answers also rest on writes of earlier rounds.
  BatchRunner(const NodeStep& step, Operation* op, RoundWriter* writer, bool has_receipts)
      : step_(step),
        op_(op),
        round_(op->round.get()),
        writer_(writer),
        has_receipts_(has_receipts) {}

  // Returns how many commands have run.
  size_t Run(Runner* runner);

 private:
  bool MayUse(const KeyRef& /*key*/) override { return true; }
  bool Trusts(size_t command, const VersionHead& head) override;
  bool OnRan(ProgramOutcome* outcome) override;
  Rope* writes() override { return &round_->writes; }
  std::string StandIn(const KeyRef& key, Events* events, const Object& object) override {
    return writer_->StandIn(step_, op_, key, false, events, object);
  }

  const NodeStep& step_;
  Operation* op_;
  Round* round_;
  RoundWriter* writer_;
  bool has_receipts_;
  size_t ran_ = 0;
};

}  // namespace cartwheel
