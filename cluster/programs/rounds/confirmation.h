// Confirmation is the read of a round that no peer votes on, or that needs to catch up first. It
// lists the round's keys with this node's versions, and merges the newer versions of other replicas
// into this node's copies. ReadQuorum chooses the replicas and counts their answers.
#pragma once

#include "cluster/programs/rounds/round_answers.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Confirmation {
 public:
  Confirmation(NodeContext* context, OperationTable* operations, ReadQuorum* quorum,
               ReadRepair* repair, RoundAnswers* answers)
      : context_(context),
        operations_(operations),
        quorum_(quorum),
        repair_(repair),
        answers_(answers) {}

  // Enters the stage, and lists all keys of the round.
  void NoteKeys(const NodeStep& step, Operation* op);
  // Notes the version of each key that this node has.
  void NoteVersions(const NodeStep& step, Operation* op);
  [[nodiscard]] ReadProgress Ask(const NodeStep& step, Operation* op) {
    return quorum_->AskFirst(step, op);
  }
  [[nodiscard]] ReadProgress OnResponse(const NodeStep& step, Operation* op, NodeId from,
                                        const ConfirmResponse& response);
  [[nodiscard]] ReadProgress Check(const NodeStep& step, Operation* op) {
    return quorum_->Check(step, op);
  }
  // The round has its R answers.
  void Finish(const NodeStep& step, const Operation& op) {
    if (op.cache) repair_->ShareUses(step, op);
  }

 private:
  Result<VersionHead> HeadHere(const KeyRef& key, const Operation& op);
  // Pulls::Ready for all objects.
  bool HasPulled(const NodeStep& step, Operation* op, NodeId from, std::string_view objects);
  bool MergeObjects(const NodeStep& step, Operation* op, NodeId from, std::string_view objects);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  RoundAnswers* answers_;
};

}  // namespace cartwheel
