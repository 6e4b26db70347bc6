// RoundWriter stores the changes of a round's programs. It mints all changed keys with one hybrid
// time. It sends them to the replicas as one batch, with receipts for the witnesses.
#pragma once

#include <vector>

#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/rounds/round_lines.h"
#include "cluster/requests/waiting/pop_keeper.h"
#include "cluster/requests/writes/storing.h"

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

  // `versions` has the stored version of each key of the workspace. Leaves the round in
  // Stage::kStoring, or in Stage::kAnswering if it has changed nothing.
  void Write(const NodeStep& step, Operation* op, std::vector<StoredVersion>* versions);

  // The same for a round whose writes are minted.
  void Spread(const NodeStep& step, Operation* op);
  // Returns the offer or the patch that the replicas get in the place of the events' delta, if any.
  // `is_lacked`: Round::lacked.
  std::string StandIn(const NodeStep& step, Operation* op, const KeyRef& key, bool is_lacked,
                      Events* changes, const Object& object);

 private:
  std::string SendWhole(const NodeStep& step, Operation* op, const KeyRef& key,
                        const Object& collection, Object* delta);
  void MintChanged(const NodeStep& step, Operation* op, std::vector<StoredVersion>* versions);

  NodeContext* context_;
  OperationTable* operations_;
  const RoundLines* lines_;
  Storing* storing_;
  PopKeeper* keeper_;
};

}  // namespace cartwheel
