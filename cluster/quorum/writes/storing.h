// Storing is the second stage of a write or a round: W nodes store the delta. It sends the delta to
// the replicas, and to fallbacks for those that fail (Dynamo, section 4.6). WriteOp has the rules
// of the quorum. After each event the caller checks: a write with Minting::CheckWrite, and a
// round with ReachesQuorum.
#pragma once

#include <cstdint>
#include <span>

#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Storing {
 public:
  Storing(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations) {}

  // Sends the delta to all nodes that hold the slot. `here` is the delta for this node's own copy.
  void Spread(const NodeStep& step, Operation* op, const Asked& minter, Object&& here);
  // Stores the delta on the replicas that have no part in this write yet.
  void StoreOnOthers(const NodeStep& step, Operation* op);

  // Sends the delta to a node that is already among the asked ones.
  void RequestMerge(const NodeStep& step, const Operation& op, const Asked& asked) const;
  // A vote may no longer hold the key of this put.
  void OnKeyFreed(const NodeStep& step, Operation* op);

  // Returns false if the operation does not expect this answer.
  bool OnResponse(const NodeStep& step, Operation* op, NodeId from, const MergeResponse& response);
  void OnPeerLost(const NodeStep& step, Operation* op, NodeId peer);
  void OnTimeout(const NodeStep& step, Operation* op);

  // Answers the client of a put or a delete that has reached its quorum.
  void AnswerWrite(const NodeStep& step, Operation* op);
  // Whether the operation has W copies, and is not yet answered or stored. Notes if it is sloppy.
  bool ReachesQuorum(const NodeStep& step, Operation* op);
  // Goes on with the write's debts, and sets `hedge_us` to when the caller must check again.
  void AwaitHolders(const NodeStep& step, Operation* op);
  // Whether W nodes hold the delta in each placement. The node `besides` does not count.
  bool HasQuorum(const Operation& op, NodeId besides = 0) const;

 private:
  void SendToOtherSites(const NodeStep& step, const Operation& op) const;
  void SendDelta(const NodeStep& step, Operation* op, NodeId to, NodeId hint_for);
  void StoreAgain(const NodeStep& step, Operation* op);
  bool StoreHere(const NodeStep& step, Operation* op, NodeId hint_for, Object&& delta);
  bool GiveToFallback(const NodeStep& step, Operation* op, NodeId hint_for);
  void ReplaceLate(const NodeStep& step, Operation* op, size_t asked);
  bool IsQuorum(const Operation& op, std::span<const NodeId> replicas, NodeId besides) const;
  bool HopesForQuorum(const Operation& op) const;
  void TakeReport(const NodeStep& step, Operation* op, const MergeResponse& response);

  NodeContext* context_;
  OperationTable* operations_;
};

}  // namespace cartwheel
