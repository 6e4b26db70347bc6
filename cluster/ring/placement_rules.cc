#include "cluster/ring/placement_rules.h"

#include <fmt/format.h>

#include "cluster/ring/sites.h"

namespace cartwheel {
namespace {

const Member* OtherSeatedMember(const ClusterState& state, std::string_view site, NodeId node) {
  for (const Member& member : state.members) {
    if (member.id == node || member.status == MemberStatus::kLeaving) continue;
    if (SiteNameOf(state, member) == site) return &member;
  }
  return nullptr;
}

}  // namespace

Result<void> MayTakePlacement(const ClusterState& state, PlacementStrategy wanted) {
  if (!MayAlternate(state.settings.placement, wanted)) {
    return Error(ErrorCode::kInvalid,
                 "a ring cannot change from or to placement tokens: restore a backup into a new "
                 "ring");
  }
  if (wanted != PlacementStrategy::kArcs) return {};
  for (const Member& member : state.members) {
    if (member.status == MemberStatus::kLeaving) continue;
    const Member* const other = OtherSeatedMember(state, SiteNameOf(state, member), member.id);
    if (other == nullptr || other->weight_thousandths == member.weight_thousandths) continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("placement arcs needs equal weights, but node {} has {} and node {} "
                             "has {}: restart the nodes with the same `weight`, and run more "
                             "nodes on a larger machine",
                             FormatNodeId(member.id), member.weight_thousandths / 1000.0,
                             FormatNodeId(other->id), other->weight_thousandths / 1000.0));
  }
  return {};
}

std::string OtherPlacementHolds(PlacementStrategy option, PlacementStrategy ring) {
  return fmt::format("the ring's placement {} holds, not this node's {}: change the option{}",
                     PlacementName(ring), PlacementName(option),
                     MayAlternate(option, ring) ? ", or the ring by DYN.SETTINGS PLACEMENT" : "");
}

uint32_t RequiredWeight(const ClusterState& state, std::string_view site, NodeId node) {
  if (state.settings.placement != PlacementStrategy::kArcs) return 0;
  const Member* const other = OtherSeatedMember(state, site, node);
  return other != nullptr ? other->weight_thousandths : 0;
}

Result<void> CheckWeight(uint32_t weight, uint32_t required) {
  if (required == 0 || weight == required) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("placement arcs needs equal weights: give the node `weight {}`, not {}, "
                           "and run more nodes on a larger machine",
                           required / 1000.0, weight / 1000.0));
}

uint32_t GrantedWeight(const ClusterState& state, const Member& wanted) {
  const Member& known = *state.Find(wanted.id);
  const uint32_t required = RequiredWeight(state, SiteNameOf(state, known), known.id);
  return CheckWeight(wanted.weight_thousandths, required) ? wanted.weight_thousandths
                                                          : known.weight_thousandths;
}

}  // namespace cartwheel
