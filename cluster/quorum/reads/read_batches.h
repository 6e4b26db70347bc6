// ReadBatches serves the most common read with little work. R is 2, this node is a replica, the
// value is small, and a second replica has the same version. The reads of one turn ask that replica
// in one message, and need no Operation. If anything else happens to a read, it gets its Operation
// after all, and ReadQuorum continues it (docs/internals/requests.md).
// A DEL reads in the same batches. The batches of FarReads leave and end together with these.
#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/batched_deletions.h"
#include "cluster/quorum/reads/far_reads.h"
#include "cluster/quorum/reads/open_reads.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class ReadBatches {
 public:
  static constexpr size_t kMostReads = 256;
  // Of a record that travels in a batch, or that a command decodes at once.
  static constexpr size_t kMostRecordBytes = 4096;

  // Whether a read may answer from this encoded record without an Operation. A cell stays encoded.
  static bool Suits(size_t record_bytes, std::string_view object, ReplyBound bound, Cell* cell) {
    return record_bytes <= kMostRecordBytes ||
           (record_bytes <= bound.bytes() && !object.empty() && cell->Skim(object));
  }
  // A command may show one element many times.
  static bool SuitsReply(const ProgramOutcome* outcome, std::string_view object) {
    return outcome != nullptr && outcome->reply.size() <= object.size() + 3 * kMostRecordBytes;
  }

  ReadBatches(NodeContext* context, OperationTable* operations, ReadQuorum* quorum,
              ReadRepair* repair, OpenReads* open, BatchedDeletions* deletions)
      : context_(context),
        operations_(operations),
        quorum_(quorum),
        repair_(repair),
        open_(open),
        deletions_(deletions) {}

  // Reads this node's copy, and adds the read to a batch. Returns false if no batch may take it.
  // `reply` gets the encoded copy. If it returns an outcome, the client gets that as a Reply.
  using MakeReply = absl::FunctionRef<const ProgramOutcome*(std::string_view object)>;
  bool TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r, MakeReply reply,
              ReplyBound bound = {});
  bool TryAddDeletion(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                      uint8_t w);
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
  // Answers the reads whose version the peer has, and those that have only met a write on its way.
  // Ends the batch. Returns true if no read of the batch has an Operation.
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
    uint8_t deletes_with_w = 0;  // 0: it is no DEL
    bool is_open_read = false;   // OpenReads counts it
    uint64_t slot_sum = 0;       // when the copy was read
  };
  struct Batch {
    NodeId peer = 0;
    uint64_t request = 0;  // 0 until the batch is sent
    Now started;
    int64_t asked_us = 0;      // unlike `started`, no pause moves it
    bool is_of_cache = false;  // as the node was then
    ReplyBound bound;          // of each read
    std::vector<Read> reads;
    std::string bytes;

    KeyRef KeyOf(const Read& read) const;
    std::string_view ObjectOf(const Read& read) const;
  };

  int64_t DueUs(const Batch& batch) const;
  Batch* Add(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r, ReplyBound bound,
             bool deletes);
  Batch* BatchFor(const Now& now, uint16_t slot);
  void KeepBuffersOf(Batch&& ended);
  void Send(const NodeStep& step, Batch* batch);
  bool TryAnswer(const NodeStep& step, const Batch& batch, const Read& read);
  bool TryAnswerWithLater(const NodeStep& step, const Batch& batch, const Read& read,
                          std::string_view theirs);
  void GiveOperation(const NodeStep& step, const Batch& batch, size_t index);
  void EndDueBy(const NodeStep& step, int64_t mono_us);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  OpenReads* open_;
  BatchedDeletions* deletions_;
  Cell own_;  // of the read in hand
  Cell theirs_;
  std::vector<Batch> batches_;  // oldest first, so the unsent ones are near the end
  std::vector<Batch> spares_;
  size_t unsent_ = 0;
  ReplyBound unsent_bound_;               // the unsent batches share it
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
