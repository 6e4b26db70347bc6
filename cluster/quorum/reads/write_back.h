// WriteBack keeps quorum reads from going back in time (docs/internals/requests.md). If the answers
// of a read differ, a write is under way. The read then waits until most replicas have what it is
// about to show. If that may be no value that the key ever had, the read begins again.
#pragma once

#include <cstdint>

#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class WriteBack {
 public:
  enum class [[nodiscard]] Next : uint8_t{kWait, kAnswer, kReadAgain};

  WriteBack(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations) {}

  // Whether Begin sends the merge to the stale peers that have answered.
  bool RepairsPeers(const Operation& op) const {
    return op.read.replied().size() == 2 && CountHolders(op) < 2 && Applies(op);
  }
  // The read has its R answers. With kWait, it is in Stage::kWritingBack.
  Next Begin(const NodeStep& step, Operation* op);
  Next OnResponse(Operation* op, NodeId from, const MergeResponse& response) const;
  Next OnKeyFreed(const NodeStep& step, Operation* op);
  // The asked replica is late, or the read's pause is over.
  Next OnDelay(const NodeStep& step, Operation* op);

 private:
  bool Applies(const Operation& op) const;
  size_t CountHolders(const Operation& op) const;
  // Two copies are no majority. Begin asks all that may lack the merge, and each answer takes one
  // off that list.
  bool IsWide(const Operation& op) const { return context_->MajorityOf(op.slot()) > 2; }
  bool IsLackedByTooMany(const Operation& op) const;
  void Send(const NodeStep& step, Operation* op, NodeId to);

  NodeContext* context_;
  OperationTable* operations_;
};

}  // namespace cartwheel
