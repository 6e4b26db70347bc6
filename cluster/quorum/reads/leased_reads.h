// LeasedReads answers a read from this node's copy alone, if leases cover it
// (docs/internals/leases.md). Such a read first waits for the key's open quorum reads.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/client_read.h"
#include "cluster/quorum/reads/open_reads.h"
#include "cluster/quorum/reads/read_batches.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class LeasedReads {
 public:
  struct Waiting {
    uint64_t client = 0;
    Position position;
    int64_t due_us = 0;
    ReadOperation operation;
  };

  LeasedReads(NodeContext* context, OperationTable* operations, ReadRepair* repair, OpenReads* open)
      : context_(context), operations_(operations), repair_(repair), open_(open) {}

  // Needs NodeContext::MayLease. Answers the read, or lets it wait. Returns false if it needs a
  // quorum. `reply` is as for a batch.
  bool TryTake(const NodeStep& step, uint64_t client, const ClientRead& read,
               ReadBatches::MakeReply reply);
  // The quorum read that OpenReads counts has ended.
  void EndOperation(const Operation& op);

  // Returns the waiting reads whose key has no open read, and those that are due. They must begin
  // in this order, and not wait again.
  std::vector<Waiting> TakeDueBy(int64_t mono_us);
  int64_t NextDeadline() const { return waiting_.empty() ? kNoDeadline : waiting_.front().due_us; }

 private:
  // This fits into the margin of a request's deadline.
  static constexpr int64_t kLongestWaitUs = 50'000;

  bool IsCovered(const Now& now, const KeyRef& key, const ReadRepair::Found& found);
  void Wait(const Now& now, uint64_t client, const ClientRead& read);

  NodeContext* context_;
  OperationTable* operations_;
  ReadRepair* repair_;
  OpenReads* open_;
  Cell cell_;
  std::vector<Waiting> waiting_;  // oldest first
};

}  // namespace cartwheel
