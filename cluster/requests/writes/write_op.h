// WriteOp is the quorum of one write as pure state. It has the shape of Riak's put_core. It notes
// the nodes that have stored the minted version. Its rules say whether they are enough. Each rule
// takes the replicas of one placement. WriteOp sends nothing and has no clock.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <span>

#include "cluster/api/types.h"
#include "cluster/requests/operations/asked.h"

namespace cartwheel {

class WriteOp {
 public:
  void Begin(uint8_t needed) {
    needed_ = needed;
    stored_.clear();
  }

  // The node has stored the version as its fsync policy demands. A fallback stands in for
  // `hint_for`. Adding a node again changes nothing.
  void Stored(NodeId node, NodeId hint_for = 0) {
    if (!HasStored(node)) stored_.push_back({node, hint_for});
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
          return copy.node != besides &&
                 (Contains(replicas, copy.node) || Contains(replicas, copy.hint_for));
        }));
  }
  uint8_t ReplicasOf(std::span<const NodeId> replicas) const {
    return static_cast<uint8_t>(
        std::count_if(stored_.begin(), stored_.end(),
                      [&](const Copy& copy) { return Contains(replicas, copy.node); }));
  }
  // The number of distinct nodes that have stored the version.
  uint8_t answered() const { return static_cast<uint8_t>(stored_.size()); }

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
  };

  size_t NeededOf(std::span<const NodeId> replicas) const {
    return std::min<size_t>(needed_, replicas.size());
  }

  uint8_t needed_ = 1;
  absl::InlinedVector<Copy, 3> stored_;
};

}  // namespace cartwheel
