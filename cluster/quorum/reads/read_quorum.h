// ReadQuorum collects R answers for an operation in Stage::kReading (Dynamo, section 5). It chooses
// the nodes, hedges, and asks again. A GET, a DEL and a round all begin with this stage. Each
// function returns how far the stage is, and the caller decides what follows. ReadOp counts.
#pragma once

#include <cstdint>
#include <span>

#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

enum class ReadProgress : uint8_t {
  kWaits,
  kEnough,
  kTooFew,  // and no node is left to ask, or a copy exceeds the read's bound
};

// The first prompt replica in this node's zone, or 0.
NodeId PromptReplicaInZone(const NodeContext& context, uint16_t slot);

class ReadQuorum {
 public:
  ReadQuorum(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations) {}

  // Enters the stage, and asks the first nodes.
  [[nodiscard]] ReadProgress Begin(const NodeStep& step, Operation* op) {
    operations_->EnterStage(step, op, Stage::kReading);
    return AskFirst(step, op);
  }
  // The same for a round, which has entered the stage and listed its keys.
  [[nodiscard]] ReadProgress AskFirst(const NodeStep& step, Operation* op);
  // Enters the stage for a read of a batch. The batch has read this node's copy, and asked `peer`.
  void Resume(const NodeStep& step, Operation* op, NodeId peer, uint64_t hash,
              std::string_view encoded);
  // The same for a far read, which has asked the first of `peers` for the value, and the others for
  // the hash. Those that have `answered` have this version.
  void ResumeFar(const NodeStep& step, Operation* op, std::span<const NodeId> peers,
                 std::span<const NodeId> answered, uint64_t hash, Object&& object);

  [[nodiscard]] ReadProgress OnResponse(const NodeStep& step, Operation* op, NodeId from,
                                        const ReadResponse& response);
  // That node's copy has so many bytes, and it sends none of them.
  [[nodiscard]] static ReadProgress OnRefusal(Operation* op, NodeId from, uint32_t bytes);
  [[nodiscard]] ReadProgress OnPeerLost(const NodeStep& step, Operation* op, NodeId peer);
  [[nodiscard]] ReadProgress OnTimeout(const NodeStep& step, Operation* op);
  // Asks another replica early.
  [[nodiscard]] ReadProgress Hedge(const NodeStep& step, Operation* op);

  // Counts a node's answer. `hash` is 0 if the node has nothing. Call Check afterwards.
  void AddReply(const NodeStep& step, Operation* op, NodeId node, bool behind, uint64_t hash,
                Object&& object);
  // Asks another node for each one that has failed.
  [[nodiscard]] ReadProgress Check(const NodeStep& step, Operation* op);

 private:
  void BeginCounting(const NodeStep& step, Operation* op);
  NodeId NextReader(const Operation& op) const;
  bool AskNextReplica(const NodeStep& step, Operation* op, bool wants_hash = false);
  void SettleHashes(const NodeStep& step, Operation* op);
  void SendRead(const NodeStep& step, const Operation& op, const Asked& asked) const;
  void SendQuestion(const NodeStep& step, const Operation& op, NodeId node) const;
  bool ReadsAgain(const NodeStep& step, Operation* op);
  void ReadLocally(const NodeStep& step, Operation* op);
  void ReadKept(const NodeStep& step, Operation* op);
  bool WantsAllReplicas(const NodeStep& step, const Operation& op) const;
  bool AwaitsPromptReplicas(const NodeStep& step, Operation* op);
  bool AwaitsDownReplicas(const NodeStep& step, Operation* op);
  void CountBehind(Operation* op);
  ReadProgress Finish(Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
};

}  // namespace cartwheel
