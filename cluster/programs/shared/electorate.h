// Electorate says which nodes vote on a slot's rounds, and which of them are enough
// (docs/internals/votes.md). In a ring in motion, a round needs a majority in both placements: the
// motion may end, and the next home begin, before this one has heard of that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class Electorate {
 public:
  Electorate(const NodeContext& context, uint16_t slot)
      : self_(context.self()), replicas_(context.ring->Replicas(slot)) {
    const auto others = context.ring->OtherReplicas(slot);
    if (IsMost(others, [&](NodeId node) { return context.liveness.IsAlive(node); }))
      others_ = others;
  }

  // Whether the home and one peer may be too few.
  bool IsWide() const { return replicas_.size() > 3 || !others_.empty(); }

  // The voters but this node for which `is` holds.
  template <typename Is>
  NodeList Peers(const Is& is) const {
    NodeList peers;
    for (const auto nodes : {replicas_, others_}) {
      for (const NodeId node : nodes) {
        if (node != self_ && !Contains(peers, node) && is(node)) peers.push_back(node);
      }
    }
    return peers;
  }

  // With this node.
  bool AreEnough(const NodeList& peers) const {
    const auto agrees = [&](NodeId node) { return node == self_ || Contains(peers, node); };
    return IsMost(replicas_, agrees) && (others_.empty() || IsMost(others_, agrees));
  }

 private:
  template <typename Is>
  static bool IsMost(std::span<const NodeId> nodes, const Is& is) {
    return 2 * std::ranges::count_if(nodes, is) > std::ssize(nodes);
  }

  NodeId self_;
  std::span<const NodeId> replicas_;
  std::span<const NodeId> others_;
};

}  // namespace cartwheel
