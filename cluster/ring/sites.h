// The sites of a cluster state. A state without any has one site, named `default`. Otherwise each
// site has its own placements, and the state itself has none. All sites share one placement
// version.
//
// Most of the core knows only a *view*: the state as if the node's site were the whole ring.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// These return nullptr if there is none.
const Site* SiteNumbered(const ClusterState& state, uint8_t number);
const Site* SiteNamed(const ClusterState& state, std::string_view name);
const Site* SiteOfMember(const ClusterState& state, NodeId member);

std::string_view SiteNameOf(const ClusterState& state, const Member& member);
std::vector<NodeId> MembersOfSite(const ClusterState& state, uint8_t number);
// The members that decide the changes of the ring.
std::vector<NodeId> VotersOf(const ClusterState& state);
// How many copies of each key the site is to keep. It keeps fewer while it has fewer nodes.
uint8_t CopiesOf(const ClusterState& state, const Site& site);
// Whether those are fewer than N.
bool IsSmallSite(const ClusterState& state, const Site& site);
// Whether the site gets the writes of the others. A misspelt name makes a site that never does.
bool TakesWrites(const ClusterState& state, const Site& site);
// The site whose replicas elect the home of a strict database.
uint8_t VotingSiteOf(const ClusterState& state, uint32_t db);
// Whether the database is closed, and may open after a drain. If its old home site is away, that
// may still grant locks. A strict database has its ballots against that.
bool IsDraining(const ClusterState& state, uint32_t db);
// A database's home site cannot be removed.
Result<void> IsNoHomeSite(const ClusterState& state, const Site& site);
// Drops the sites without members. A leaving site stays if no other is left to take its data.
void EndEmptySites(ClusterState* state);
// Whether all sites have the same placements and phases in both states.
bool PlaceAlike(const ClusterState& a, const ClusterState& b);

ClusterState ViewOfSite(const ClusterState& state, const Site& site);
// The state after a change of that view.
ClusterState WithView(const ClusterState& state, uint8_t number, ClusterState view);
// The same ring, with an entry for each site.
ClusterState WithNamedSites(ClusterState state);

}  // namespace cartwheel
