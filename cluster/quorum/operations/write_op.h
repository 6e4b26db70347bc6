// WriteOp is the quorum of one write as pure state. It has the shape of Riak's put_core. It notes
// the nodes that have stored the minted version. Its rules say whether they are enough. Each rule
// takes the replicas of one placement. WriteOp sends nothing and has no clock.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/quorum/operations/asked.h"

namespace cartwheel {

class WriteOp {
 public:
  // The grantor's copy does not count before the holder of its read lease has stored the version,
  // or that lease is over (cluster/quorum/writes/holder_waits.h).
  struct Debt {
    enum class State : uint8_t { kOpen, kAsked, kRevoked };
    NodeId grantor = 0;
    NodeId holder = 0;
    int64_t due_us = 0;  // to ask for the revocation; with kRevoked, the end of the lease
    State state = State::kOpen;
  };

  void Begin(uint8_t needed) {
    needed_ = needed;
    stored_.clear();
    debts_.clear();
  }
  uint8_t needed() const { return needed_; }
  std::vector<Debt>& debts() { return debts_; }
  bool has_debts() const { return !debts_.empty(); }
  // Only if has_debts.
  int64_t DebtsDueUs() const { return std::ranges::min(debts_, {}, &Debt::due_us).due_us; }

  // The node has stored the version as its fsync policy demands. A fallback stands in for
  // `hint_for`. Adding a node again changes nothing.
  void Stored(NodeId node, NodeId hint_for = 0) {
    if (!HasStored(node)) stored_.push_back({node, hint_for});
    if (has_debts())
      std::erase_if(debts_, [node](const Debt& debt) { return debt.holder == node; });
  }
  bool HasStored(NodeId node) const {
    return std::any_of(stored_.begin(), stored_.end(),
                       [node](const Copy& copy) { return copy.node == node; });
  }
  bool HasFallbackFor(NodeId replica) const {
    return std::any_of(stored_.begin(), stored_.end(),
                       [replica](const Copy& copy) { return copy.hint_for == replica; });
  }
  // Counts the copies on these replicas and on their fallbacks. The node `besides` does not count.
  uint8_t CountOf(std::span<const NodeId> replicas, NodeId besides = 0) const {
    return static_cast<uint8_t>(
        std::count_if(stored_.begin(), stored_.end(), [&](const Copy& copy) {
          return copy.node != besides && copy.IsFor(replicas) && Counts(copy);
        }));
  }
  uint8_t ReplicasOf(std::span<const NodeId> replicas) const {
    return static_cast<uint8_t>(std::count_if(
        stored_.begin(), stored_.end(),
        [&](const Copy& copy) { return Contains(replicas, copy.node) && Counts(copy); }));
  }
  // The number of distinct nodes that have stored the version.
  uint8_t answered() const { return static_cast<uint8_t>(stored_.size()); }
  // The number of those whose copies count.
  uint8_t counted(NodeId besides = 0) const {
    return static_cast<uint8_t>(std::ranges::count_if(
        stored_, [&](const Copy& copy) { return copy.node != besides && Counts(copy); }));
  }

  // Whether W of the replicas hold the write, fallbacks included.
  bool Enough(std::span<const NodeId> replicas, NodeId besides = 0) const {
    return CountOf(replicas, besides) >= NeededOf(replicas);
  }
  // The same for a ring in motion, where a holder of the other placement counts as a fallback. It
  // stands in for a replica that is `down` and has no fallback.
  bool EnoughInMotion(std::span<const NodeId> replicas, std::span<const NodeId> down,
                      NodeId besides = 0) const;
  // Whether the write has enough copies if all asked nodes store it, except those that have failed.
  bool MayBeEnough(std::span<const NodeId> replicas, std::span<const Asked> asked,
                   std::span<const NodeId> failed) const;
  // Whether the quorum needs no fallback.
  bool AllReplicas(std::span<const NodeId> replicas) const {
    return ReplicasOf(replicas) >= NeededOf(replicas);
  }

 private:
  struct Copy {
    NodeId node;
    NodeId hint_for;

    bool IsFor(std::span<const NodeId> replicas) const {
      return Contains(replicas, node) || Contains(replicas, hint_for);
    }
  };

  bool Counts(const Copy& copy) const {
    return !has_debts() || std::ranges::find(debts_, copy.node, &Debt::grantor) == debts_.end();
  }
  size_t NeededOf(std::span<const NodeId> replicas) const {
    return std::min<size_t>(needed_, replicas.size());
  }

  uint8_t needed_ = 1;
  absl::InlinedVector<Copy, 3> stored_;
  std::vector<Debt> debts_;
};

}  // namespace cartwheel
