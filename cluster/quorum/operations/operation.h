// Operation is the state of one read, write or round in flight. It is plain data.
// OperationTable owns it, and its stage says which class acts on it next.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/prefetch.h"
#include "cluster/api/client_op.h"
#include "cluster/cache/cache_op.h"
#include "cluster/quorum/operations/asked.h"
#include "cluster/quorum/operations/read_op.h"
#include "cluster/quorum/operations/round_keys.h"
#include "cluster/quorum/operations/stages.h"
#include "cluster/quorum/operations/timetable.h"
#include "cluster/quorum/operations/write_op.h"
#include "cluster/replica/unreplaced.h"

namespace cartwheel {

struct Operation {
  uint64_t id = 0;             // also the request id on the bus
  uint64_t alias = 0;          // OperationTable::SetAlias
  Stage stage = Stage::kFree;  // only OperationTable::SetStage changes it
  OperationType type = OperationType::kRead;
  bool answered = false;
  bool explain = false;
  bool is_open_read = false;     // OpenReads counts it
  bool has_begun_again = false;  // a read that may have seen a voided round
  bool sloppy = false;           // fallbacks made up its quorum
  bool fresh = false;            // Minted::fresh
  bool is_second =
      false;  // a put that writes its second version (cluster/quorum/writes/put_checks.h)
  uint8_t r = 0;
  uint8_t w = 0;
  ReplyBound bound;            // of a client's read
  uint32_t refused_bytes = 0;  // of a copy that exceeds it
  uint64_t client = 0;
  NodeId hint_for = 0;  // for a round on a fallback: the replica that it stands in for
  int64_t started_us = 0;
  int64_t unsettled_us = 0;  // when it first waited for a SET's second version
  int64_t forgiven_us = 0;   // how long this node was paused since then
  // Deadlines, in mono_us.
  int64_t hedge_us = kNoDeadline;    // ask the next replica
  int64_t timeout_us = kNoDeadline;  // give up on the nodes of this stage
  int64_t final_us = kNoDeadline;    // give up the operation
  // When to ask the silent nodes of this stage once more. kNoDeadline: that has happened.
  int64_t again_us = kNoDeadline;
  // From this time on the minter refuses the write, so the coordinator may ask another node.
  int64_t refused_us = kNoDeadline;
  NodeId open_minter = 0;   // may mint the write until then, although an earlier one has answered
  int64_t transfer_us = 0;  // extra time for a large value
  size_t asked_before = 0;  // how many of `asked` belong to the first try
  bool widened = false;     // a late tick has extended the timeout
  bool warm = false;        // there is memory for the large value that it reads or makes
  uint64_t after = 0;       // the storage sequence of its reads and writes on this node
  uint64_t placement = 0;   // the latest that an answer named, or a program of the round
  std::unique_ptr<CacheOp> cache;  // if NodeContext::SharesCache
  Key key;
  Position position;
  absl::InlinedVector<Asked, 4> asked;  // in this stage
  absl::InlinedVector<NodeId, 4> failed;
  ReadOp read;
  std::vector<ReplicaAnswer> replicas;  // with explain
  WriteOp write;
  NewVersion version;
  std::unique_ptr<RoundKeys> round;  // reused by the next operation
  CausalContext put_context;         // the context in a put's answer
  Rope delta;                        // the minter's delta, encoded
  Boxed<Unreplaced> unreplaced;      // as the replicas of a put report it
  int64_t hears_until_us = 0;  // until then a put waits for the reports of all prompt replicas

  uint16_t slot() const { return position.slot; }
  bool is_round() const { return type == OperationType::kRound; }
  KeyRef Ref() const { return {position, key.db, key.bytes, hint_for}; }

  // Returns nullptr if this stage has not asked the node.
  const Asked* FindAsked(NodeId node) const {
    for (const Asked& one : asked) {
      if (one.node == node) return &one;
    }
    return nullptr;
  }
  // Whether the current try of this stage has asked the node.
  bool WasAsked(NodeId node) const {
    return std::any_of(asked.begin() + static_cast<ptrdiff_t>(asked_before), asked.end(),
                       [node](const Asked& one) { return one.node == node; });
  }
  bool HasFailed(NodeId node) const { return Contains(failed, node); }
  void MarkFailed(NodeId node) {
    if (!HasFailed(node)) failed.push_back(node);
  }
  // Whether an asked node may still store the delta.
  bool AwaitsCopyOf(NodeId node) const { return !write.HasStored(node) && !HasFailed(node); }
  // Returns true once.
  bool BeginsAgain() { return !std::exchange(has_begun_again, true); }
  // Whether the round has written nothing yet.
  bool HasNotRun() const {
    return stage == Stage::kReading || stage == Stage::kWarming || stage == Stage::kCollecting ||
           stage == Stage::kSliced || stage == Stage::kFetching || stage == Stage::kPaused;
  }

  void Prefetch() const { PrefetchRange(this, &read); }
  // Resets a finished operation in place, and releases what it held.
  void Clear();
};

}  // namespace cartwheel
