// ReadBatches serves the most common read with little work. R is 2, this node is a replica, the
// value is small, and a second replica has the same version. The reads of one turn ask that replica
// in one message, and need no Operation. If anything else happens to a read, it gets its Operation
// after all, and ReadQuorum continues it (docs/internals/requests.md).
// The batches of FarReads leave and end together with these.
#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/context/node_context.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/reads/far_reads.h"
#include "cluster/requests/reads/read_quorum.h"
#include "cluster/requests/reads/read_repair.h"
#include "cluster/requests/replica_service.h"

namespace cartwheel {

class ReadBatches {
 public:
  static constexpr size_t kMostReads = 256;
  static constexpr size_t kMostRecordBytes = 4096;

  ReadBatches(NodeContext* context, OperationTable* operations, ReadQuorum* quorum,
              ReadRepair* repair)
      : context_(context), operations_(operations), quorum_(quorum), repair_(repair) {}

  // Reads this node's copy, and adds the read to a batch. Returns false if no batch may take it.
  // `reply` gets the encoded copy. If it returns an outcome, the client gets that as a Reply.
  using MakeReply = absl::FunctionRef<const ProgramOutcome*(std::string_view object)>;
  bool TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r, MakeReply reply);
  // Sends the batches that have not left yet.
  void SendAll(const NodeStep& step);
  // Call this before any other operation begins. It must not overtake a batched read of its slot.
  void SendBefore(const NodeStep& step, const Key& key) {
    if (unsent_ > 0 || far_.has_unsent() || far_.holds_comparisons())
      SendBefore(step, context_->SlotOf(key));
  }
  void SendBefore(const NodeStep& step, uint16_t slot) {
    if (far_.holds_comparisons()) far_.SendComparisons(step);  // a write would outdate their hashes
    if ((unsent_ > 0 && unsent_slots_[slot]) || far_.HasUnsent(slot)) SendAll(step);
  }
  // Answers the reads whose version the peer has, and ends the batch. Returns true if no read of
  // the batch has an Operation.
  bool OnResponse(const NodeStep& step, NodeId from, const SameResponse& response);

  // To end a batch gives each of its reads an Operation, which goes on waiting for the peer.
  void EndOverdue(const NodeStep& step);
  void EndAll(const NodeStep& step);
  // Whether a read of a batch has this request id.
  bool Has(uint64_t request) const;

  // This node was paused for `us`. Every batch keeps the time that it had left.
  void Forgive(int64_t us);
  int64_t NextDeadline() const {
    return std::min(far_.NextDeadline(), batches_.empty() ? kNoDeadline : DueUs(batches_.front()));
  }
  FarReads& far() { return far_; }

 private:
  struct Read {
    uint64_t client;
    Position position;
    uint64_t hash;      // of this node's copy, 0: nothing
    uint64_t sequence;  // likewise
    uint32_t db;
    uint32_t begin;  // of the key in Batch::bytes. The encoded object follows the key.
    uint32_t key_bytes;
    uint32_t object_bytes;
    uint32_t reply_bytes = 0;  // behind the object; 0: it has no reply
    uint8_t hits = 0;
    uint8_t misses = 0;
    uint64_t slot_sum = 0;  // when the copy was read
  };
  struct Batch {
    NodeId peer = 0;
    uint64_t request = 0;  // 0 until the batch is sent
    Now started;
    bool is_of_cache = false;  // as the node was then
    std::vector<Read> reads;
    std::string bytes;

    KeyRef KeyOf(const Read& read) const;
    std::string_view ObjectOf(const Read& read) const;
  };

  int64_t DueUs(const Batch& batch) const;
  Batch* BatchFor(const Now& now, uint16_t slot);
  void Send(const NodeStep& step, Batch* batch);
  bool TryAnswer(const NodeStep& step, const Batch& batch, const Read& read);
  void GiveOperation(const NodeStep& step, const Batch& batch, size_t index);
  void EndDueBy(const NodeStep& step, int64_t mono_us);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  std::vector<Batch> batches_;  // oldest first, so the unsent ones are near the end
  size_t unsent_ = 0;
  std::bitset<kSlotCount> unsent_slots_;  // at least those of the unsent reads
  FarReads far_{context_, operations_, quorum_, repair_};
};

// The peer's side of a batch. `service` answers each read that the SameResponse does not.
void AnswerSameRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                       NodeId from, const SameRequest& request);
// The same for a batch of FarReads.
void AnswerValuesRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                         NodeId from, const ValuesRequest& request);

}  // namespace cartwheel
