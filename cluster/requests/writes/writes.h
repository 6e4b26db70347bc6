// Writes begins the plain writes, puts and deletes of this node's clients. A write then has two
// stages. Minting gets its version from one replica. Storing gets W copies and answers. A DEL first
// reads R replicas. In a ring with N = 1 the replica answers a put at once.
#pragma once

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/reads/read_quorum.h"
#include "cluster/requests/writes/minting.h"

namespace cartwheel {

class Writes {
 public:
  Writes(NodeContext* context, OperationTable* operations, ReadQuorum* quorum, Minting* minting)
      : context_(context), operations_(operations), quorum_(quorum), minting_(minting) {}

  void Start(const NodeStep& step, uint64_t client, PutOperation&& operation);
  void Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation);
  // Continues a DEL, unless its read still waits.
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);

 private:
  bool TryPutAlone(const NodeStep& step, uint64_t client, PutOperation* operation);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  Minting* minting_;
};

}  // namespace cartwheel
