// Reads begins and ends the reads of this node's clients, such as GET. ReadQuorum collects the
// answers in between. ChooseWay chooses the way of each read. With R = 1 or a lease, a replica
// answers at once. With R = 2 most other reads join a batch.
#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/client_read.h"
#include "cluster/quorum/reads/leased_reads.h"
#include "cluster/quorum/reads/read_batches.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/quorum/reads/write_back.h"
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

  using PrefersHome = absl::FunctionRef<bool()>;

  void Start(const NodeStep& step, uint64_t client, const ReadOperation& operation);
  // Starts a command of a run. `reply` is as for a batch. If neither a lease nor a batch takes the
  // read, and `prefers_home` says so, returns false: the caller must send it to the key's home.
  [[gnu::always_inline]] bool TryStart(const NodeStep& step, uint64_t client,
                                       const ClientRead& read, ReadBatches::MakeReply reply,
                                       PrefersHome prefers_home) {
    if (!ChooseWay(step, client, read, reply, prefers_home)) return false;
    ++context_->counters.reads;
    return true;
  }
  // Unless the quorum still waits, answers the client and frees the operation.
  void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress);
  // For a read in Stage::kWritingBack.
  WriteBack& write_back() { return write_back_; }
  void AfterWriteBack(const NodeStep& step, Operation* op, WriteBack::Next next);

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
  void Begin(const NodeStep& step, uint64_t client, const ReadOperation& operation, bool may_wait);
  bool ChooseWay(const NodeStep& step, uint64_t client, const ClientRead& read,
                 ReadBatches::MakeReply reply, PrefersHome prefers_home);
  bool TryReadAlone(const NodeStep& step, uint64_t client, const ClientRead& read);
  void AskQuorum(const NodeStep& step, uint64_t client, const ClientRead& read, bool may_lease,
                 bool is_far);
  void PassOnVersion(const NodeStep& step, NodeId from, uint64_t request, uint64_t placement,
                     const FarVersion& version);
  void End(const NodeStep& step, Operation* op, ReadProgress progress);
  void AnswerRead(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  BatchedDeletions* deletions_;
  WriteBack write_back_{context_, operations_};
  OpenReads open_;
  LeasedReads leased_{context_, operations_, repair_, &open_};
  ReadBatches batches_{context_, operations_, quorum_, repair_, &open_, deletions_};
};

// Gives the read to the cheapest way that takes it. Returns false if that is the key's home.
// It is inline, because a call would add 1 % to the instructions of a GET.
[[gnu::always_inline]] inline bool Reads::ChooseWay(const NodeStep& step, uint64_t client,
                                                    const ClientRead& read,
                                                    ReadBatches::MakeReply reply,
                                                    PrefersHome prefers_home) {
  const bool may_lease = !read.explain && context_->MayLease(read.r);
  if (may_lease && leased_.TryTake(step, client, read, reply)) return true;
  // A batch reports no uses. It also counts as a use of its keys, which the memory engine notes.
  const bool may_batch =
      !read.explain && !read.shows_uses && !(read.peeks && context_->options.programs.in_memory);
  if (may_batch && batches_.TryAdd(step, client, read.key, read.r, reply, read.bound)) return true;
  if (prefers_home()) return false;
  FarReads& far = batches_.far();
  const bool is_far = !read.explain && far.IsFar(read.key.position.slot);
  if (is_far && may_batch && far.TryAdd(step, client, read.key, read.r, read.bound)) return true;
  if (!TryReadAlone(step, client, read)) AskQuorum(step, client, read, may_lease, is_far);
  return true;
}

}  // namespace cartwheel
