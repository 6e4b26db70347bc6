// Minting is the first stage of a write: one replica mints the version (Dynamo, section 4.4). It
// chooses the minter, and asks the next node if the minter is silent or refuses
// (docs/internals/versions.md). It hands the delta to Storing, or refuses the write. A put that has
// missed earlier writes comes back for a second version (cluster/quorum/writes/put_checks.h).
#pragma once

#include <cstdint>

#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/writes/storing.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Minting {
 public:
  Minting(NodeContext* context, OperationTable* operations, Storing* storing)
      : context_(context), operations_(operations), storing_(storing) {}

  // op->version says what to write.
  void Begin(const NodeStep& step, Operation* op);
  // Begins the stage anew. Call it after the write has waited for memory or for a long program.
  void TryFirstMinter(const NodeStep& step, Operation* op);

  void OnResponse(const NodeStep& step, NodeId from, const MintResponse& response);
  void OnPeerLost(const NodeStep& step, Operation* op, NodeId peer);
  void OnTimeout(const NodeStep& step, Operation* op);
  // Asks the next replica if the minter stalls.
  void Hedge(const NodeStep& step, Operation* op);

  // Call this after each event of Stage::kStoring. With W copies, it answers the client of a put or
  // a delete, or begins the second version. It frees the operation after the last copy.
  void CheckWrite(const NodeStep& step, Operation* op);

 private:
  bool IsPromptReplica(const Operation& op, NodeId node) const;
  void TryNextMinter(const NodeStep& step, Operation* op);
  void RequestMint(const NodeStep& step, const Operation& op, int64_t patience_us) const;
  void MintHere(const NodeStep& step, Operation* op, const KeyRef& key);
  int64_t GrantTime(const NodeStep& step, Operation* op, NodeId minter, bool hedged);
  void HoldWrite(const NodeStep& step, Operation* op);
  void RefuseWrite(const NodeStep& step, Operation* op, const Status& refusal);
  void MintAgain(const NodeStep& step, Operation* op);
  void TakeDelta(const NodeStep& step, Operation* op, NodeId from, const MintResponse& response);
  void OnMinted(const NodeStep& step, Operation* op, Minted&& minted, const Asked& asked,
                bool may_be_stale, std::string_view holders);
  void BeginSecondVersion(const NodeStep& step, Operation* op);

  NodeContext* context_;
  OperationTable* operations_;
  Storing* storing_;
};

}  // namespace cartwheel
