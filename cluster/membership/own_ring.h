// OwnRing holds the cluster state, the members that are down, and the members that have just left.
// It sends nothing and decides nothing. All parts of Membership read it, and Decider changes its
// state.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/membership/standing.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

class OwnRing {
 public:
  explicit OwnRing(NodeId self) : self_(self) {}

  // Takes the stored state, at the start.
  void Restore(ClusterState state) { Set(std::move(state)); }
  // Takes a new state. If it lacks this node, the node counts as removed from now on.
  void Adopt(ClusterState state, int64_t mono_us);
  // From now on the node has no ring.
  void GiveUp();
  // The state changed since the last call.
  bool TakeDirty() { return std::exchange(dirty_, false); }

  NodeId self() const { return self_; }
  const ClusterState& state() const { return state_; }     // ring_id 0: none
  const std::string& encoded() const { return encoded_; }  // empty: none
  uint64_t hash() const { return hash_; }
  bool ready() const { return state_.ring_id != 0 && !removed_; }
  // This node has left its ring, or was removed from it.
  bool removed() const { return removed_; }

  // --- members ---
  bool HasMember(NodeId node) const { return state_.Find(node) != nullptr; }
  bool IsAlone() const { return state_.members.size() == 1; }
  Standing StandingOf(NodeId peer, int64_t mono_us) const;
  // Members count as alive until this call says otherwise.
  void SetAlive(NodeId member, bool alive);
  bool IsDown(NodeId member) const { return Contains(down_, member); }
  const std::vector<NodeId>& down() const { return down_; }
  // The members that are not down, without this node.
  std::vector<NodeId> LivePeers() const;

  // Whether most of the members with a vote are not down.
  bool HasMajority() const;

  // --- data ---
  void SetHasData(bool has_data) { has_data_ = has_data; }
  void SetLoads(bool loads) { loads_ = loads; }
  void SetEvicts(bool evicts) { evicts_ = evicts; }
  bool evicts() const { return evicts_; }
  // The node fills its new ring from a file. Until that ends, the ring admits no member.
  bool loads() const { return loads_ && ready() && IsAlone(); }
  bool has_data() const { return has_data_ || loads(); }
  // Such a ring may be given up without loss. A forced ring does not count: an operator wants it.
  bool IsEmptyRingOfOne() const { return IsAlone() && !has_data() && state_.parent_ring_id == 0; }

  // --- other rings ---
  bool IsOurs(uint64_t ring) const { return ready() && ring == state_.ring_id; }
  bool IsForcedFromOurs(uint64_t parent, uint64_t epoch) const;
  bool IsNewerSibling(uint64_t ring, uint64_t parent, uint64_t epoch) const;
  // Whether the state is of our ring, or of a forced ring that takes its place.
  bool GoesOnIn(const ClusterState& state) const;

 private:
  void Set(ClusterState state);

  const NodeId self_;
  ClusterState state_;
  std::string encoded_;
  uint64_t hash_ = 0;
  bool dirty_ = false;
  bool removed_ = false;
  bool has_data_ = false;
  bool loads_ = false;
  bool evicts_ = false;
  std::vector<NodeId> down_;
  std::map<NodeId, int64_t> gone_until_us_;  // former members, still heard until then
};

}  // namespace cartwheel
