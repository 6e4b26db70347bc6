// RoundWriter sends the writes of a round's programs to the replicas. They travel as one batch,
// with receipts for the witnesses.
#pragma once

#include <span>
#include <string>

#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/shared/round.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/programs/waiting/pop_keeper.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/writes/storing.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class RoundWriter {
 public:
  RoundWriter(NodeContext* context, OperationTable* operations, const RoundLines* lines,
              Storing* storing, PopKeeper* keeper)
      : context_(context),
        operations_(operations),
        lines_(lines),
        storing_(storing),
        keeper_(keeper) {}

  // Collects the writes in Round::writes.
  class Host final : public WriteHost {
   public:
    Host(RoundWriter* writer, const NodeStep& step, Operation* op)
        : writer_(writer), step_(step), op_(op) {}

   private:
    Rope* writes() override { return &RoundOf(*op_).writes; }
    Unstored* unstored() override {
      return RoundOf(*op_).IsUnstored() ? &RoundOf(*op_).ballot.unstored : nullptr;
    }
    Burial burial() const override;
    void OnWrite(const KeyRef& key, uint64_t time) override {
      if (op_->cache) op_->cache->NoteWritten(key.position, time);
    }
    std::string StandIn(const KeyRef& key, Events* events, const Object& object) override {
      return writer_->StandIn(step_, op_, key, events, object);
    }

    RoundWriter* const writer_;
    const NodeStep& step_;
    Operation* const op_;
  };

  // The round has run. Writes what travels with its writes.
  void Prepare(Operation* op);
  // The round's writes are stored here, unless `is_here` is false. `voters` have got them, too.
  // Leaves the round in Stage::kStoring.
  void Spread(const NodeStep& step, Operation* op, std::span<const Asked> voters = {},
              bool is_here = true);

 private:
  std::string StandIn(const NodeStep& step, Operation* op, const KeyRef& key, Events* changes,
                      const Object& object);
  std::string SendWhole(const NodeStep& step, Operation* op, const KeyRef& key,
                        const Object& collection, Object* delta);

  NodeContext* context_;
  OperationTable* operations_;
  const RoundLines* lines_;
  Storing* storing_;
  PopKeeper* keeper_;
};

}  // namespace cartwheel
