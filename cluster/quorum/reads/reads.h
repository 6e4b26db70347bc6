// Reads begins and ends the reads of this node's clients, such as GET. ReadQuorum collects the
// answers in between. With R = 1 or a lease, a replica answers at once. With R = 2 most other reads
// join a batch.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/leased_reads.h"
#include "cluster/quorum/reads/read_batches.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Reads {
 public:
  Reads(NodeContext* context, OperationTable* operations, ReadQuorum* quorum, ReadRepair* repair,
        BatchedDeletions* deletions)
      : context_(context),
        operations_(operations),
        quorum_(quorum),
        repair_(repair),
        deletions_(deletions) {}

  void Start(const NodeStep& step, uint64_t client, ReadOperation&& operation);
  // LeasedReads::TryTake, for a command of a run.
  bool TryLease(const NodeStep& step, uint64_t client, const LeasedReads::Read& read,
                ReadBatches::MakeReply reply) {
    if (!leased_.TryTake(step, client, read, reply)) return false;
    ++context_->counters.reads;
    return true;
  }
  // ReadBatches::TryAdd, for a command of a run.
  bool TryBatch(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                ReadBatches::MakeReply reply, ReplyBound bound) {
    if (!batches_.TryAdd(step, client, key, r, reply, bound)) return false;
    ++context_->counters.reads;
    return true;
  }
  // The same for FarReads::TryAdd.
  bool TryFarBatch(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                   ReplyBound bound);
  // Unless the quorum still waits, answers the client and frees the operation.
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);

  void OnSameResponse(const NodeStep& step, NodeId from, const SameResponse& response);
  void OnValuesResponse(const NodeStep& step, NodeId from, const ValuesResponse& response);
  // These begin the reads that have waited for earlier ones, and need not wait any longer.
  void ResumeFreed(const NodeStep& step) {
    if (open_.TakeFreed()) ResumeDueBy(step, step.now.mono_us);
  }
  void ResumeDueBy(const NodeStep& step, int64_t mono_us);
  int64_t NextDeadline() const { return std::min(batches_.NextDeadline(), leased_.NextDeadline()); }
  ReadBatches& batches() { return batches_; }
  const ReadBatches& batches() const { return batches_; }

 private:
  void Begin(const NodeStep& step, uint64_t client, ReadOperation&& operation, bool may_wait);
  bool TryReadAlone(const NodeStep& step, uint64_t client, const ReadOperation& operation,
                    const KeyRef& key);
  void PassOnVersion(const NodeStep& step, NodeId from, uint64_t request, uint64_t placement,
                     const FarVersion& version);
  void AnswerRead(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  BatchedDeletions* deletions_;
  OpenReads open_;
  LeasedReads leased_{context_, operations_, repair_, &open_};
  ReadBatches batches_{context_, operations_, quorum_, repair_, &open_, deletions_};
};

}  // namespace cartwheel
