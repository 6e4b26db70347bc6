#include "cluster/sites/link/far_site.h"

#include <algorithm>

#include "base/sort.h"
#include "cluster/ring/sites.h"

namespace cartwheel::sites {

bool MayBeGateway(const ClusterState& whole, NodeId node) {
  const Member* const member = whole.Find(node);
  return member != nullptr && member->status != MemberStatus::kLeaving;
}

void FarSite::Adopt(const Site& site) {
  const ClusterState& whole = context_->whole();
  number_ = site.number;
  name_ = site.name;
  status_ = site.status;
  takes_writes_ = TakesWrites(whole, site);
  members_ = MembersOfSite(whole, site.number);
  Sort(&members_, {}, [this](NodeId node) { return Random(node ^ context_->self()).Next(); });
  ring_ = &context_->RingOf(site.number);
}

bool FarSite::IsSilent() const {
  return std::ranges::none_of(members_,
                              [this](NodeId node) { return context_->liveness.IsAlive(node); });
}

size_t FarSite::DownOf(uint16_t slot) const {
  return static_cast<size_t>(std::ranges::count_if(
      ring_->Replicas(slot), [this](NodeId node) { return !context_->liveness.IsAlive(node); }));
}

bool FarSite::Stays(NodeId node) const {
  return context_->liveness.IsAlive(node) && !stopping_until_us_.contains(node);
}

NodeId FarSite::FirstOf(std::span<const NodeId> nodes, uint16_t slot) const {
  const auto replicas = ring_->Replicas(slot);
  NodeId full = 0;
  for (const NodeId node : nodes) {
    if (!Contains(replicas, node) || !Stays(node)) continue;
    if (!full_until_us_.contains(node)) return node;
    if (full == 0) full = node;
  }
  return full;
}

NodeId FarSite::Gateway(uint16_t slot) const {
  for (const std::span<const NodeId> nodes : {ring_->Replicas(slot), std::span(members_)}) {
    for (const NodeId node : nodes) {
      if (Stays(node) && MayBeGateway(context_->whole(), node)) return node;
    }
  }
  return 0;
}

bool FarSite::NoteFull(NodeId node, int64_t mono_us) {
  constexpr int64_t kFullUs = 10'000'000;
  return full_until_us_.insert_or_assign(node, mono_us + kFullUs).second;
}

void FarSite::NoteStopping(NodeId node, int64_t mono_us) {
  constexpr int64_t kStoppingUs = 1'000'000;
  stopping_until_us_[node] = mono_us + kStoppingUs;
}

void FarSite::ForgetOldNotes(int64_t mono_us) {
  const auto is_old = [mono_us](const auto& entry) { return entry.second < mono_us; };
  std::erase_if(full_until_us_, is_old);
  std::erase_if(stopping_until_us_, is_old);
}

uint64_t FarSite::Shape() const {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  uint64_t shape = context_->state->ring_id + ring_->placement_version();
  for (const NodeId node : members_) {
    shape = shape * kOdd + (Stays(node) ? node : 0);
  }
  for (const auto& [node, until_us] : full_until_us_) shape = shape * kOdd + node;
  return shape;
}

}  // namespace cartwheel::sites
