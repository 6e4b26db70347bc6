// MissedWrites gives peers the writes that they missed while they were away. A ring of N nodes has
// no fallback to keep hints. But each of the other replicas has the missed writes. This node
// remembers when it lost the peer. From the leaves that differ, it sends the versions written since
// then. That costs little more than the versions themselves. A comparison finds the rest
// (cluster/repair/comparison.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/messages/messages.h"
#include "cluster/repair/merkle_tree.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class MissedWrites {
 public:
  explicit MissedWrites(const NodeContext* context) : context_(context) {}

  // The peer does not answer any more.
  void OnLost(const NodeStep& step, NodeId peer);
  // The peer begins a comparison. If an earlier one gave it the missed writes, forgets its absence.
  void OnBegin(NodeId peer);
  // This node has compared with the peer, so the peer now has everything.
  void OnCompared(NodeId peer) { absences_.erase(peer); }
  bool HasAnyFor(NodeId peer) const { return absences_.contains(peer); }
  // Answers TreeLevel::kMissed. `leaves` := TreeEntry of buckets, ascending.
  std::string Give(const MerkleTree& tree, NodeId peer, const Position& from,
                   const std::vector<TreeEntry>& leaves, TreeResponse* response);

 private:
  struct Absence {
    int64_t since_ms = 0;  // by the hybrid clock of the versions
    bool given = false;
  };

  // Bounds on what one answer reads and sends, so that the node serves other requests in between.
  static constexpr size_t kMostBytes = 32 << 10;
  static constexpr size_t kMostObjectBytes = 64 << 10;  // the comparison repairs larger objects

  const NodeContext* context_;
  std::map<NodeId, Absence> absences_;
};

}  // namespace cartwheel
