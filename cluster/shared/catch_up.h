// CatchUp lists the peers that this node has compared its data with (anti-entropy) since its start.
// Two rules depend on the list. In both, "enough" means N - W + 1 other replicas, or all others if
// there are fewer. Every write quorum includes one of those.
// - The node passes plain writes to the next replica until it has compared with all live replicas,
//   or with enough. Its own writes would not replace the writes that it has missed. If it has stood
//   still or was cut off, it needs new comparisons.
// - The node may have lost acknowledged writes, before its start or by a damaged record. It is then
//   *behind* until it has compared with enough replicas: its answers do not count towards R.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/shared/liveness.h"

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
  // The peer may have taken writes without this node. OnLevel: this node has those now.
  void OnAhead(NodeId peer) {
    if (!Contains(ahead_, peer)) ahead_.push_back(peer);
  }
  void OnLevel(NodeId peer) { std::erase(ahead_, peer); }
  bool IsLevelWith(NodeId peer) const { return HasCompared(peer) && !Contains(ahead_, peer); }
  // Returns whether a peer was added since the last call.
  bool TakeNews() { return std::exchange(has_news_, false); }

  // This node has lost data, so earlier comparisons no longer count.
  void Lose() {
    may_have_lost_ = true;
    compared_.clear();
  }
  bool may_have_lost() const { return may_have_lost_; }
  // This node has compared all its slots, so it is no longer behind.
  void SetComplete() { may_have_lost_ = false; }

  // Whether this node of a cache is getting its keys back (cluster/cache/refill.h).
  bool refills() const { return refills_; }
  void set_refills(bool refills) { refills_ = refills; }

  bool IsBehind(std::span<const NodeId> replicas, size_t w) const {
    return may_have_lost_ &&
           !AreEnough(replicas, w, [this](NodeId node) { return HasCompared(node); });
  }
  // Whether this node may mint the plain writes of a slot with these replicas.
  bool MintsPlain(std::span<const NodeId> replicas, size_t w, const Liveness& liveness) const {
    const auto is_level = [this](NodeId node) { return IsLevelWith(node); };
    const auto missed = [&](NodeId node) {
      return node != self_ && !is_level(node) && liveness.IsAlive(node);
    };
    return std::none_of(replicas.begin(), replicas.end(), missed) ||
           AreEnough(replicas, w, is_level);
  }

 private:
  template <typename Counts>
  bool AreEnough(std::span<const NodeId> replicas, size_t w, const Counts& counts) const {
    const auto others =
        static_cast<size_t>(std::count_if(replicas.begin(), replicas.end(), [&](NodeId node) {
          return node != self_ && counts(node);
        }));
    return others >= std::min(replicas.size() - 1, replicas.size() - w + 1);
  }

  NodeId self_;
  bool may_have_lost_;
  bool has_news_ = false;
  bool refills_ = false;
  std::vector<NodeId> compared_;
  std::vector<NodeId> ahead_;
};

}  // namespace cartwheel
