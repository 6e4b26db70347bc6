// LoneRunner runs the only program of a round in place, if it writes one large collection. Such a
// command is too large for a batch. On a copy it would cost each block that it touches, on every
// replica. In place it costs only its elements (docs/internals/runs.md).
#pragma once

#include <optional>

#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/operations/operation.h"

namespace cartwheel {

class LoneRunner final : private RunHost {
 public:
  // The round's keys are confirmed, and it may run in place.
  LoneRunner(NodeContext* context, Runner* runner, WriteHost* writer, Operation* op)
      : context_(context), runner_(runner), writer_(writer), op_(op), round_(&RoundOf(*op)) {}

  static bool Suits(const NodeContext& context, const Round& round);
  // Returns false if the program needs copies after all. It has then left no trace.
  bool TryRun(const NodeStep& step);

 private:
  bool MayUse(const KeyRef& key) override { return key.position == round_->places[0]; }
  bool Trusts(const KeyRef&, std::optional<size_t>, const VersionHead& head) override {
    return head.hash != 0;
  }
  NodeList Coordinators() const override { return {round_->entries[0].from}; }
  bool OnRan(ProgramOutcome* outcome) override;
  WriteHost* write_host() override { return writer_; }

  NodeContext* context_;
  Runner* runner_;
  WriteHost* writer_;
  Operation* op_;
  Round* round_;
};

}  // namespace cartwheel
