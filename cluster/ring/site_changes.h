// The changes of a ClusterState that concern its sites, in the manner of
// cluster/ring/state_changes.h.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "cluster/ring/state_changes.h"

namespace cartwheel {

// A state in which the founder's site has that name.
ClusterState WithFirstSite(ClusterState state, std::string_view name);
// Whether a node of that site would make a ring of several sites, or join one.
bool JoinsSeveralSites(const ClusterState& state, std::string_view site);
// MayJoin and WithMember, for a node of that site. A new name begins a site.
Result<void> MayJoinSite(const ClusterState& state, const Member& joiner, std::string_view site,
                         NodeId replaced);
Result<ClusterState> WithMemberOfSite(const ClusterState& state, const Member& joiner,
                                      std::string_view site, NodeId replaced, const Author& author);
// WithNextPhase, for the site of the author.
Result<ClusterState> WithNextPhaseOfSite(const ClusterState& state, uint64_t placement_version,
                                         const Author& author);

// An operator's change. After kRemove, the site is leaving. After kHome, the database is closed.
Result<ClusterState> WithSiteChange(const ClusterState& state, const SitesOperation& operation,
                                    const Author& author);
bool HasSiteChange(const ClusterState& state, const SitesOperation& operation);
// AWAY without a majority: a ring of its own, in which the author's site votes and these do not.
ClusterState WithSitesForcedAway(const ClusterState& state, std::span<const uint8_t> silent,
                                 uint64_t ring_id, const Author& author);

// The steps that the ring takes by itself.
enum class SiteStep : uint8_t {
  kVote,     // the author's site has compared with the others
  kDrained,  // closed databases open, and leaving sites are gone
};
Result<ClusterState> WithSiteStep(const ClusterState& state, SiteStep step, const Author& author);

}  // namespace cartwheel
