// BatchRunner runs the commands of a batched round whose keys are confirmed. It gives them to a
// Runner, and collects their replies, their receipts and their writes (docs/internals/runs.md).
#pragma once

#include <cstddef>

#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/shared/round.h"
#include "cluster/programs/waiting/client_waker.h"
#include "cluster/quorum/operations/operation.h"

namespace cartwheel {

class BatchRunner final : private RunHost {
 public:
  struct Parts {
    NodeContext* context;
    Runner* runner;
    WriteHost* writer;
    const ClientWaker* waker;
  };

  // Without `has_receipts`, the answers also rest on writes of earlier rounds.
  BatchRunner(const Parts& parts, const NodeStep& step, Operation* op, bool has_receipts)
      : parts_(parts), step_(step), op_(op), round_(&RoundOf(*op)), has_receipts_(has_receipts) {}

  // Returns how many commands have run.
  size_t Run();

 private:
  bool MayUse(const KeyRef& /*key*/) override { return true; }
  bool Trusts(const KeyRef& key, std::optional<size_t> command, const VersionHead& head) override;
  NodeList Coordinators() const override;
  bool OnRan(ProgramOutcome* outcome) override;
  WriteHost* write_host() override { return parts_.writer; }

  const Parts parts_;
  const NodeStep& step_;
  Operation* op_;
  Round* round_;
  bool has_receipts_;
  size_t ran_ = 0;
};

}  // namespace cartwheel
