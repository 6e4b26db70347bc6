// CatchUp: the peers that this node has compared with since its start. Two rules depend on them:
//   - Until it has compared with all live replicas, the node passes plain writes to the next
//     replica. Its own mints would not cover the writes that it missed.
//   - The node may have lost acknowledged writes, before its start or by a damaged record. Then its
//     answers count towards R only after it has compared with N - W + 1 other replicas. Every write
//     quorum includes one of those.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/context/liveness.h"

namespace cartwheel {

class CatchUp {
 public:
  CatchUp(NodeId self, bool may_have_lost) : self_(self), may_have_lost_(may_have_lost) {}

  // This node now has everything that the peer had.
  void OnCompared(NodeId peer) {
    if (HasCompared(peer)) return;
    compared_.push_back(peer);
    has_news_ = true;
  }
  bool HasCompared(NodeId peer) const {
    return std::find(compared_.begin(), compared_.end(), peer) != compared_.end();
  }
  // Returns whether a peer was added since the last call.
  bool TakeNews() { return std::exchange(has_news_, false); }

  // This node has lost data, so earlier comparisons no longer count.
  void Lose() {
    may_have_lost_ = true;
    compared_.clear();
  }
  bool may_have_lost() const { return may_have_lost_; }
  // This node has caught up on all keys.
  void SetComplete() { may_have_lost_ = false; }

  bool IsBehind(std::span<const NodeId> replicas, size_t w) const {
    return may_have_lost_ && !HasComparedEnough(replicas, w);
  }
  bool MintsPlain(std::span<const NodeId> replicas, size_t w, const Liveness& liveness) const {
    const auto missed = [&](NodeId node) {
      return node != self_ && liveness.IsAlive(node) && !HasCompared(node);
    };
    return std::none_of(replicas.begin(), replicas.end(), missed) || HasComparedEnough(replicas, w);
  }

 private:
  bool HasComparedEnough(std::span<const NodeId> replicas, size_t w) const {
    const auto compared =
        static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), [this](NodeId node) {
          return node != self_ && HasCompared(node);
        }));
    return compared >= std::min(replicas.size() - 1, replicas.size() - w + 1);
  }

  NodeId self_;
  bool may_have_lost_;
  bool has_news_ = false;
  std::vector<NodeId> compared_;
};

}  // namespace cartwheel
