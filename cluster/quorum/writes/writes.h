// Writes begins the plain writes, puts and deletes of this node's clients. A write then has two
// stages. Minting gets its version from one replica. Storing gets W copies and answers. A DEL first
// reads R replicas. In a ring with N = 1 the replica answers a put at once.
#pragma once

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/batched_deletions.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/writes/minting.h"
#include "cluster/quorum/writes/write_batches.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Writes final : public BatchedDeletions {
 public:
  Writes(NodeContext* context, OperationTable* operations, ReadQuorum* quorum, Minting* minting,
         WriteBatches* batches)
      : context_(context),
        operations_(operations),
        quorum_(quorum),
        minting_(minting),
        batches_(batches) {}

  void Start(const NodeStep& step, uint64_t client, PutOperation&& operation);
  void Start(const NodeStep& step, uint64_t client, DeleteOperation&& operation);
  bool TryDelete(const NodeStep& step, const Confirmed& read) override;
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) override;

 private:
  bool TryPutAlone(const NodeStep& step, uint64_t client, PutOperation* operation);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  Minting* minting_;
  WriteBatches* batches_;
  Cell cell_;  // of the DEL in hand
};

}  // namespace cartwheel
