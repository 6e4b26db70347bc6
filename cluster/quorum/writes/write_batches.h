// WriteBatches is the coordinator's side of a batch of plain SETs (docs/internals/runs.md). The
// SETs of a turn whose slots have the same replicas go to their minter in one message. Their cells
// then go to each other replica in one message. A batch only puts off its Operations. If anything
// but the plain answer happens to a SET, it gets the Operation that it would have by now. Minting
// and Storing continue that, and get the later answers to the batch. DELs that have read a live
// cell go the same way, in batches of their own.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "cluster/messages/batch_messages.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/batched_deletions.h"
#include "cluster/quorum/writes/batched_put.h"
#include "cluster/quorum/writes/minting.h"
#include "cluster/quorum/writes/storing.h"
#include "cluster/shared/node_context.h"
#include "storage/cell.h"

namespace cartwheel {

class WriteBatches {
 public:
  WriteBatches(NodeContext* context, OperationTable* operations, Minting* minting, Storing* storing)
      : context_(context), operations_(operations), minting_(minting), storing_(storing) {}

  // Needs RunPlace::kAtReplicas. Returns false if no batch may take the SET.
  bool TryAdd(const NodeStep& step, uint64_t client, const Position& position,
              const BatchedPut& put, uint8_t w);
  bool TryAddDeletion(const NodeStep& step, const BatchedDeletions::Confirmed& read, bool is_live);
  bool HasUnsent() const { return !unsent_.empty(); }
  void SendAll(const NodeStep& step);

  void OnResponse(const NodeStep& step, NodeId from, const MintsResponse& response);
  // These two take the responses that name no operation.
  void OnResponse(const NodeStep& step, NodeId from, MintResponse response);
  void OnResponse(const NodeStep& step, NodeId from, const MergeResponse& response);

  // To unfold a batch gives each of its SETs an Operation. Call these before the operations hear of
  // a lost link, a pause, a new placement or a tick.
  void UnfoldSent();
  void OnPeerLost(const NodeStep& step);
  void UnfoldAll(const NodeStep& step);
  void UnfoldOverdue(const NodeStep& step);
  int64_t NextDeadline() const { return sent_.empty() ? kNoDeadline : due_us_; }

 private:
  struct Item {
    uint64_t client = 0;
    Position position;
    uint32_t put_begin = 0;   // in Batch::puts
    uint32_t cell_begin = 0;  // in Batch::writes
    uint32_t cell_bytes = 0;
    bool has_operation = false;
    bool is_live = false;  // of a DEL: the key that it has read
  };
  // A replica's answer to the minter's WritesRequest may overtake the minter's own.
  struct EarlyAnswer {
    NodeId from = 0;
    MergeResponse response;  // without its views
    std::string report;
    std::string holders;
  };
  struct Batch {
    // SET i has the operation id `request + i`. That is also the alias of its Operation while the
    // minter's answer is due. While the replicas' answers are due, the alias is `WritesId() + i`.
    uint64_t request = 0;
    uint8_t w = 0;
    bool deletes = false;
    NodeList replicas;  // the first is the minter
    std::vector<Item> items;
    size_t open = 0;                 // the items without an Operation
    std::string puts;                // MintsRequest::puts
    std::string writes;              // WritesRequest::writes
    int64_t began_us = kNoDeadline;  // when its first command came; a DEL has read since then
    int64_t started_us = 0;
    int64_t oldest_ms = 0;  // no version of its SETs has an earlier wall time
    int64_t minted_us = 0;
    // As those of an Operation.
    int64_t hedge_us = kNoDeadline;
    int64_t refused_us = kNoDeadline;
    int64_t timeout_us = kNoDeadline;
    bool is_minted = false;
    bool is_answered = false;
    bool relies_on_minter = false;  // to send the cells to the other replicas
    WriteOp write;
    std::vector<EarlyAnswer> early;
    uint64_t after = 0;  // the storage sequence of its writes on this node

    NodeId minter() const { return replicas.front(); }
    bool may_pass() const { return replicas.size() > 1; }
    uint64_t WritesId() const { return request + MintsRequest::kMostPuts; }
    int64_t DueUs() const { return std::min(hedge_us, timeout_us); }
    BatchedPut PutOf(const Item& item) const;
    // Adds the item to `writes`. Returns its cell, which consists of both parts.
    std::string_view AddWrite(Item* item, const BatchedPut& put, std::string_view head,
                              std::string_view rest);
  };
  using Unsent = std::map<std::tuple<NodeList, uint8_t, bool>, Batch>;  // by replicas, w, deletes
  using Batches = std::map<uint64_t, Batch>;                            // by request id

  void Add(const NodeStep& step, Item item, const BatchedPut& put, uint8_t w,
           std::optional<int64_t> deletes_since_us);
  bool AreAllPrompt(const Batch& batch) const;
  bool MayBegin(const Batch& batch) const;
  bool IsBehindHere(const Batch& batch) const;
  bool MayBeOverdue(const Batch& batch, const Now& now) const;
  void Send(const NodeStep& step, Unsent::iterator unsent);
  void AskMinter(const NodeStep& step, Batch* batch);
  void MintHere(const NodeStep& step, Batch* batch);
  void LookAhead(const Batch& batch) const;
  void TakeCells(const NodeStep& step, Batch* batch, const MintsResponse& response,
                 std::span<const std::string_view> heads);
  bool TakeCell(const NodeStep& step, Batch* batch, size_t index, std::string_view head,
                PutCheck* check);
  void Spread(const NodeStep& step, Batches::iterator sent, std::string_view holders,
              bool has_spread);
  void SendWrites(const NodeStep& step, const Batch& batch);
  void SendInPlaceOfMinter(const NodeStep& step, Batch* batch);
  void AddOwnCopy(const NodeStep& step, Batch* batch);
  void CheckCopies(const NodeStep& step, Batches::iterator sent);

  Operation* NewOperation(Batch* batch, Item* item);
  void BeginSingly(const NodeStep& step, Batch* batch, Item* item);
  void GiveOperation(Batch* batch, size_t index);
  Batches::iterator Unfold(Batches::iterator sent);
  void PassOnCell(const NodeStep& step, NodeId from, uint64_t alias, const MintsResponse& response,
                  std::string_view head);

  NodeContext* context_;
  OperationTable* operations_;
  Minting* minting_;
  Storing* storing_;
  Unsent unsent_;
  Batches sent_;
  int64_t due_us_ = kNoDeadline;  // no sent batch is due earlier
  Cell cell_;                     // of the SET in hand
};

}  // namespace cartwheel
