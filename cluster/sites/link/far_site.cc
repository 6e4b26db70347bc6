#include "cluster/sites/link/far_site.h"

#include <algorithm>

#include "cluster/ring/sites.h"

namespace cartwheel::sites {

void FarSite::Adopt(const Site& site) {
  const ClusterState& whole = context_->whole();
  number_ = site.number;
  name_ = site.name;
  status_ = site.status;
  takes_writes_ = TakesWrites(whole, site);
  members_ = MembersOfSite(whole, site.number);
  std::ranges::sort(members_, {},
                    [this](NodeId node) { return Random(node ^ context_->self()).Next(); });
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

NodeId FarSite::FirstLive(uint16_t slot) const {
  for (const NodeId node : ring_->Replicas(slot)) {
    if (context_->liveness.IsAlive(node)) return node;
  }
  return 0;
}

NodeId FarSite::Receiver(uint16_t slot) const {
  const auto replicas = ring_->Replicas(slot);
  for (const NodeId node : members_) {
    if (Contains(replicas, node) && context_->liveness.IsAlive(node)) return node;
  }
  return 0;
}

uint64_t FarSite::Shape() const {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  uint64_t shape = context_->state->ring_id + ring_->placement_version();
  for (const NodeId node : members_) {
    shape = shape * kOdd + (context_->liveness.IsAlive(node) ? node : 0);
  }
  return shape;
}

}  // namespace cartwheel::sites
