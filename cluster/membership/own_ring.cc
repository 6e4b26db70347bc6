#include "cluster/membership/own_ring.h"

#include "base/hash.h"
#include "cluster/ring/sites.h"
#include "cluster/ring/state_rules.h"

namespace cartwheel {

void OwnRing::Set(ClusterState state) {
  state_ = std::move(state);
  encoded_.clear();
  if (state_.ring_id != 0) EncodeState(state_, &encoded_);
  hash_ = Hash64(encoded_);
  if (state_.ring_id != 0 && !HasMember(self_)) removed_ = true;
}

void OwnRing::Adopt(ClusterState state, int64_t mono_us) {
  std::erase_if(gone_until_us_, [&](const auto& gone) { return gone.second <= mono_us; });
  for (const Member& member : state_.members) {
    if (state.Find(member.id) == nullptr) gone_until_us_[member.id] = mono_us + kFarewellUs;
  }
  Set(std::move(state));
  dirty_ = true;
  if (removed_) return;
  // Only members count for a majority, so forget the removed nodes.
  std::erase_if(down_, [this](NodeId node) { return !HasMember(node); });
}

void OwnRing::GiveUp() {
  Set({});
  dirty_ = true;
}

Standing OwnRing::StandingOf(NodeId peer, int64_t mono_us) const {
  if (HasMember(peer)) return Standing::kMember;
  const auto gone = gone_until_us_.find(peer);
  if (gone != gone_until_us_.end() && mono_us < gone->second) return Standing::kMember;
  return state_.WasRemoved(peer) ? Standing::kFormer : Standing::kStranger;
}

void OwnRing::SetAlive(NodeId member, bool alive) {
  std::erase(down_, member);
  if (!alive) down_.push_back(member);
}

std::vector<NodeId> OwnRing::LivePeers() const {
  std::vector<NodeId> peers = state_.MemberIds();
  std::erase_if(peers, [this](NodeId node) { return node == self_ || IsDown(node); });
  return peers;
}

bool OwnRing::HasMajority() const {
  const std::vector<NodeId> voters = VotersOf(state_);
  const auto down = std::ranges::count_if(voters, [this](NodeId node) { return IsDown(node); });
  return 2 * down < std::ssize(voters);
}

bool OwnRing::IsForcedFromOurs(uint64_t parent, uint64_t epoch) const {
  return IsOurs(parent) && epoch > state_.epoch;
}

// Two operators may force the same ring at once, at different nodes. At most one of the new rings
// can decide anything, and that ring wins. Otherwise the lower id wins.
bool OwnRing::IsNewerSibling(uint64_t ring, uint64_t parent, uint64_t epoch) const {
  if (!ready() || ring == state_.ring_id || parent == 0 || parent != state_.parent_ring_id) {
    return false;
  }
  return epoch > state_.epoch || (epoch == state_.epoch && ring < state_.ring_id);
}

bool OwnRing::GoesOnIn(const ClusterState& state) const {
  return IsOurs(state.ring_id) || IsForcedFromOurs(state.parent_ring_id, state.epoch) ||
         IsNewerSibling(state.ring_id, state.parent_ring_id, state.epoch) ||
         DescendsFrom(state_, state) || RemovesFromSites(state_, state, self_);
}

}  // namespace cartwheel
