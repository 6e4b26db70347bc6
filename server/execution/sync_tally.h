// SyncTally: how many disks hold a connection's writes, by the reports of SyncOperations. For WAIT,
// every node counts as a disk. It counts only what it can prove, so the true number may be higher.
// Pure state.
//
// Each acknowledged write has reached W nodes. If fewer than W nodes stand outside a group, the
// group therefore has the write.
// - For a key, the group is all nodes that report. Their contexts together cover the write. A
//   replica that covers them all has it.
// - For a slot, a group is the replicas with one sum. Each of them has all that the others have.
//   Sums seldom agree while the slot is busy. But if all its nodes sync, W copies are on disks.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/ring/ring.h"
#include "server/session/unsynced_writes.h"

namespace cartwheel {

// The two numbers of WAITAOF.
struct SyncedCopies {
  int64_t local = 0;  // 0 or 1
  int64_t replicas = 0;

  bool Reach(const SyncedCopies& wanted) const {
    return local >= wanted.local && replicas >= wanted.replicas;
  }
  bool operator==(const SyncedCopies&) const = default;
};

class SyncTally {
 public:
  // `self` is the connection's node. Earlier proofs that reach `wanted` are not repeated.
  SyncTally(const UnsyncedWrites& writes, const KeyPlacement& placement, NodeId self, bool has_disk,
            const SyncedCopies& wanted);

  // In a cache, a replica may have evicted a key since. So W copies count for a key as for a slot.
  void AllowForEviction() { evicts_ = true; }
  // For WAIT: a fallback with hints in a slot counts for a silent node. Otherwise the sloppy writes
  // of a slot could not be proven before that node is back.
  void CountHints() { counts_hints_ = true; }

  SyncOperation Question(const ClusterState& state, const Ring& ring) const;
  // The reports answer Question, and all that they show is synced.
  void Add(const ClusterState& state, const Ring& ring, std::span<const SyncReport> reports);
  // The lowest numbers of all keys and slots. `local` is this node's copy of a key that it
  // replicates, and else any copy.
  SyncedCopies Count(const Ring& ring) const;

 private:
  using Nodes = absl::InlinedVector<NodeId, 3>;
  struct KeyProof {
    Key key;
    uint16_t slot = 0;
    std::optional<CausalContext> needed = {};  // covers the writes
    Nodes synced = {};
    int64_t least_copies = 0;
  };
  struct SlotProof {
    uint16_t slot = 0;
    int64_t least_copies = 0;
    Nodes synced = {};
  };
  // The nodes that may have acknowledged a write of a slot.
  struct Witnesses {
    absl::InlinedVector<const SyncReport*, 3> replicas;
    absl::InlinedVector<const SyncReport*, 3> fallbacks;
    int64_t silent = 0;
    int64_t w = 0;
  };

  Witnesses WitnessesOf(uint16_t slot, const ClusterState& state, const Ring& ring,
                        std::span<const SyncReport> reports) const;
  static void AddForKey(const Witnesses& witnesses, size_t index, KeyProof* proof);
  void AddForSlot(const Witnesses& witnesses, size_t index, SlotProof* proof) const;

  NodeId self_;
  bool has_disk_;
  bool evicts_ = false;
  bool counts_hints_ = false;
  bool sloppy_;
  uint8_t w_;
  std::optional<int64_t> earlier_copies_;  // of the slots that it does not ask about
  std::vector<KeyProof> keys_;
  std::vector<SlotProof> slots_;
};

}  // namespace cartwheel
