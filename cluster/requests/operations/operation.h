// Operation is the state of one read, write, program or round in flight. It is plain data.
// OperationTable owns it, and its stage says which class acts on it next.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/cache/cache_op.h"
#include "cluster/requests/operations/asked.h"
#include "cluster/requests/reads/read_op.h"
#include "cluster/requests/rounds/round.h"
#include "cluster/requests/writes/write_op.h"

namespace cartwheel {

inline constexpr int64_t kNoDeadline = INT64_MAX;

enum class OperationType : uint8_t {
  kRead,
  kPut,
  kDelete,
  kProgram,  // of a client, or of a peer that took this node for the home
  kRound,    // programs that run here
};

enum class Stage : uint8_t {
  kFree,
  kCollecting,  // a round that waits until the one before it has run
  kFetching,    // a round whose keys are on the disk
  kReading,     // ReadQuorum asks R replicas
  kWarming,     // an operation that needs memory for a large value
  kSliced,      // a round whose program runs in slices, or a write that waits for one
  kMinting,     // Minting asks one replica for a version
  kStoring,     // Storing waits for W copies
  kForwarded,   // Forwarder waits for the program's home
  kAnswering,   // a round without writes, which waits for the writes of earlier rounds
};

struct Operation {
  uint64_t id = 0;     // also the request id on the bus
  uint64_t alias = 0;  // OperationTable::SetAlias
  Stage stage = Stage::kFree;
  OperationType type = OperationType::kRead;
  bool answered = false;
  bool explain = false;
  bool sloppy = false;      // fallbacks made up its quorum
  bool fresh = false;       // Minted::fresh
  bool cleared = false;     // the old home has refused the program, so this node must run it
  bool tried_here = false;  // this node has been the program's home before
  bool is_aside = false;    // Forwarder::StepAside
  bool parked = false;      // no home has the program at the moment
  uint8_t passed = 0;       // nodes that passed the program on, or were skipped
  bool when_full = false;   // no node has room, and this program needs none
  uint8_t r = 0;
  uint8_t w = 0;
  uint64_t client = 0;  // for a program from `peer`: the peer's request id
  NodeId peer = 0;
  uint64_t serial = 0;     // grows with each new operation
  uint64_t name = 0;       // ProgramRequest::name
  uint64_t puts_back = 0;  // the name of a lost pop
  NodeId hint_for = 0;     // for a round on a fallback: the replica that it stands in for
  int64_t started_us = 0;
  int64_t forgiven_us = 0;  // how long this node was paused since then
  // Deadlines, in mono_us.
  int64_t hedge_us = kNoDeadline;    // ask the next replica
  int64_t timeout_us = kNoDeadline;  // give up on the nodes of this stage
  int64_t final_us = kNoDeadline;    // give up the operation
  // When to ask the silent nodes of this stage once more. kNoDeadline: that has happened.
  int64_t again_us = kNoDeadline;
  // From this time on the minter refuses the write, so the coordinator may ask another node.
  int64_t refused_us = kNoDeadline;
  int64_t transfer_us = 0;         // extra time for a large value
  size_t asked_before = 0;         // how many of `asked` belong to the first try
  bool widened = false;            // a late tick has extended the timeout
  bool warm = false;               // there is memory for the large value that it reads or makes
  uint64_t after = 0;              // the storage sequence of its reads and writes on this node
  uint64_t placement = 0;          // the latest that an answer named, or ProgramRequest::placement
  std::unique_ptr<CacheOp> cache;  // if NodeContext::SharesCache
  Key key;
  Position position;
  absl::InlinedVector<Asked, 4> asked;  // in this stage
  absl::InlinedVector<NodeId, 4> failed;
  TicketId ticket;  // of a program whose client may wait
  uint64_t since = 0;
  Bytes call;  // of a program, which uses none of the fields below
  ReadOp read;
  std::vector<ReplicaAnswer> replicas;  // with explain
  WriteOp write;
  NewVersion version;
  std::unique_ptr<Round> round;  // reused by the next operation
  CausalContext put_context;     // the context in a put's answer
  Rope delta;                    // the minter's delta, encoded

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
  // Whether the round has written nothing yet.
  bool HasNotRun() const {
    return stage == Stage::kReading || stage == Stage::kWarming || stage == Stage::kCollecting ||
           stage == Stage::kSliced || stage == Stage::kFetching;
  }

  // Resets a finished operation in place, and releases what it held.
  void Clear();
};

}  // namespace cartwheel
