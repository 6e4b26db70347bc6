#include "cluster/sites/fences.h"

#include <algorithm>

namespace cartwheel::sites {

void Fences::Watch(const NodeStep& step, const FarSite& site) {
  if (!site.IsSilent()) {
    fences_.erase(site.number());
    return;
  }
  Fence& fence = fences_[site.number()];
  if (fence.request == 0) {
    fence = {context_->NewOperation(), {{context_->self(), context_->replica.births()->last()}}};
  }
  for (const Member& member : context_->whole().members) {
    if (fence.births.contains(member.id) || !context_->liveness.IsAlive(member.id)) continue;
    step.Request(member.id, BirthRequest{fence.request, context_->epoch()});
  }
}

void Fences::OnHeard(NodeId from) {
  if (fences_.empty()) return;
  if (const Member* const member = context_->whole().Find(from)) fences_.erase(member->site);
}

void Fences::OnBirth(NodeId from, const BirthResponse& response) {
  for (auto& [site, fence] : fences_) {
    if (fence.request == response.request) fence.births.try_emplace(from, response.birth);
  }
}

OtherSites::Set Fences::Absent() const {
  unsigned absent = 0;
  for (const auto& [site, fence] : fences_) absent |= 1U << site;
  return static_cast<OtherSites::Set>(absent);
}

bool Fences::IsUnknownTo(OtherSites::Set sites, const CausalContext& context) const {
  if ((sites & ~Absent()) != 0) return false;
  return std::ranges::all_of(fences_, [&](const auto& entry) {
    const auto is_above = [&births = entry.second.births](const auto& dots) {
      const auto fence = births.find(dots.actor.node);
      return fence != births.end() && dots.actor.birth > fence->second;
    };
    return (sites >> entry.first & 1) == 0 || (std::ranges::all_of(context.vector(), is_above) &&
                                               std::ranges::all_of(context.cloud(), is_above));
  });
}

}  // namespace cartwheel::sites
