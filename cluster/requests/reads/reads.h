// Reads begins and ends the reads of this node's clients, such as GET. ReadQuorum collects the
// answers in between. With R = 1 a replica answers at once. With R = 2 most reads join a batch.
#pragma once

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/reads/read_batches.h"
#include "cluster/requests/reads/read_quorum.h"
#include "cluster/requests/reads/read_repair.h"

namespace cartwheel {

class Reads {
 public:
  Reads(NodeContext* context, OperationTable* operations, ReadQuorum* quorum, ReadRepair* repair)
      : context_(context), operations_(operations), quorum_(quorum), repair_(repair) {}

  void Start(const NodeStep& step, uint64_t client, ReadOperation&& operation);
  // ReadBatches::TryAdd, for a command of a run.
  bool TryBatch(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                ReadBatches::MakeReply reply) {
    if (!batches_.TryAdd(step, client, key, r, reply)) return false;
    ++context_->counters.reads;
    return true;
  }
  // The same for FarReads::TryAdd.
  bool TryFarBatch(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r);
  // Unless the quorum still waits, answers the client and frees the operation.
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);

  void OnSameResponse(const NodeStep& step, NodeId from, const SameResponse& response);
  void OnValuesResponse(const NodeStep& step, NodeId from, const ValuesResponse& response);
  ReadBatches& batches() { return batches_; }
  const ReadBatches& batches() const { return batches_; }

 private:
  bool TryReadAlone(const NodeStep& step, uint64_t client, const ReadOperation& operation,
                    const KeyRef& key);
  void AnswerRead(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  ReadBatches batches_{context_, operations_, quorum_, repair_};
};

}  // namespace cartwheel
