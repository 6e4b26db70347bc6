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

NodeId FarSite::FirstOf(std::span<const NodeId> nodes, uint16_t slot) const {
  const auto replicas = ring_->Replicas(slot);
  NodeId full = 0;
  for (const NodeId node : nodes) {
    if (!Contains(replicas, node) || !context_->liveness.IsAlive(node)) continue;
    if (!full_until_us_.contains(node)) return node;
    if (full == 0) full = node;
  }
  return full;
}

bool FarSite::NoteFull(NodeId node, int64_t mono_us) {
  constexpr int64_t kFullUs = 10'000'000;
  return full_until_us_.insert_or_assign(node, mono_us + kFullUs).second;
}

void FarSite::ForgetFull(int64_t mono_us) {
  std::erase_if(full_until_us_, [mono_us](const auto& entry) { return entry.second < mono_us; });
}

uint64_t FarSite::Shape() const {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  uint64_t shape = context_->state->ring_id + ring_->placement_version();
  for (const NodeId node : members_) {
    shape = shape * kOdd + (context_->liveness.IsAlive(node) ? node : 0);
  }
  for (const auto& [node, until_us] : full_until_us_) shape = shape * kOdd + node;
  return shape;
}

}  // namespace cartwheel::sites
