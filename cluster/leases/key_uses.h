// KeyUses tells the other replicas of a cache which keys this node's clients read under a lease.
// No read reaches those replicas, so they would evict the keys that are used most.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class KeyUses {
 public:
  explicit KeyUses(NodeContext* context) : context_(context) {}

  void Add(const NodeStep& step, const Position& position);
  // Sends what it has collected. The renewals of the leases bring the ticks.
  void Tick(const NodeStep& step);
  void OnNotice(const UsesNotice& notice);

 private:
  static constexpr size_t kMostKeys = 256;  // in one notice

  NodeContext* context_;
  std::map<NodeId, std::string> unsent_;
};

}  // namespace cartwheel
