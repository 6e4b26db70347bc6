// FarSite: another site of the ring, as this node knows it. It says which of that site's nodes take
// a partition's writes, questions and calls. It sends nothing.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel::sites {

// A member that leaves the ring would take its open calls with it.
bool MayBeGateway(const ClusterState& whole, NodeId node);

class FarSite {
 public:
  explicit FarSite(const NodeContext* context) : context_(context) {}

  void Adopt(const Site& site);

  uint8_t number() const { return number_; }
  const std::string& name() const { return name_; }
  SiteStatus status() const { return status_; }
  bool votes() const { return status_ == SiteStatus::kNormal || status_ == SiteStatus::kLeaving; }
  bool takes_writes() const { return takes_writes_; }
  const std::vector<NodeId>& members() const { return members_; }

  bool IsSilent() const;
  // How many of the slot's replicas are down.
  size_t DownOf(uint16_t slot) const;
  // These return 0 if no replica lives, and a full one only if all are full. A sender prefers the
  // same replica for all slots, so that its writes share messages.
  NodeId FirstLive(uint16_t slot) const { return FirstOf(ring_->Replicas(slot), slot); }
  NodeId Receiver(uint16_t slot) const { return FirstOf(members_, slot); }
  // The node for calls: a replica if possible. Returns 0 if there is none.
  NodeId Gateway(uint16_t slot) const;
  // Changes whenever Receiver may.
  uint64_t Shape() const;

  // The node counts as full for ten seconds. Returns whether that is news.
  bool NoteFull(NodeId node, int64_t mono_us);
  // The node is not chosen for a second, or until its process has ended.
  void NoteStopping(NodeId node, int64_t mono_us);
  void OnPeerLost(NodeId node) { stopping_until_us_.erase(node); }
  void ForgetOldNotes(int64_t mono_us);

 private:
  bool Stays(NodeId node) const;
  NodeId FirstOf(std::span<const NodeId> nodes, uint16_t slot) const;

  const NodeContext* context_;
  uint8_t number_ = 0;
  std::string name_;
  SiteStatus status_ = SiteStatus::kJoining;
  bool takes_writes_ = false;
  std::vector<NodeId> members_;  // in the order of this node's preference
  std::map<NodeId, int64_t> full_until_us_;
  std::map<NodeId, int64_t> stopping_until_us_;
  const Ring* ring_ = nullptr;
};

}  // namespace cartwheel::sites
