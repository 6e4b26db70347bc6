// Storing is the second stage of a write or a round: W nodes store the delta. It sends the delta to
// the replicas, and to fallbacks for those that fail (Dynamo, section 4.6). WriteOp has the rules
// of the quorum. After each event the caller checks: a write with CheckWrite, and a round with
// ReachesQuorum.
#pragma once

#include <cstdint>
#include <span>

#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"

namespace cartwheel {

class Storing {
 public:
  Storing(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations) {}

  // Sends the delta to all nodes that hold the slot. `here` is the delta for this node's own copy.
  void Spread(const Turn& turn, Operation* op, const Asked& minter, Object&& here);
  // Stores the delta on the replicas that have no part in this write yet.
  void StoreOnOthers(const Turn& turn, Operation* op);

  // Returns false if the operation does not expect this answer.
  bool OnResponse(const Turn& turn, Operation* op, NodeId from, const MergeResponse& response);
  void OnPeerLost(const Turn& turn, Operation* op, NodeId peer);
  void OnTimeout(const Turn& turn, Operation* op);

  // With W copies, answers the client of a put or a delete. Frees the operation after the last
  // copy.
  void CheckWrite(const Turn& turn, Operation* op);
  // Whether the operation has W copies, and is not yet answered or stored. Notes if it is sloppy.
  bool ReachesQuorum(const Turn& turn, Operation* op);
  // Whether W nodes hold the delta in each placement. The node `besides` does not count.
  bool HasQuorum(const Operation& op, NodeId besides = 0) const;

 private:
  void SendDelta(const Turn& turn, Operation* op, NodeId to, NodeId hint_for);
  void RequestMerge(const Turn& turn, const Operation& op, const Asked& asked) const;
  void StoreAgain(const Turn& turn, Operation* op);
  bool StoreHere(const Turn& turn, Operation* op, NodeId hint_for, Object&& delta);
  bool GiveToFallback(const Turn& turn, Operation* op, NodeId hint_for);
  void ReplaceLate(const Turn& turn, Operation* op, size_t asked);
  bool IsQuorum(const Operation& op, std::span<const NodeId> replicas, NodeId besides) const;
  bool HopesForQuorum(const Operation& op) const;
  void AnswerWrite(const Turn& turn, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
};

}  // namespace cartwheel
