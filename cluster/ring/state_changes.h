// The changes of a ClusterState, as pure functions. Each returns the next state, with a higher
// epoch and an entry in the history. Otherwise it returns a one-line error for the operator.
//
// During MotionPhase::kFetch, a change of members moves the target at once. During
// MotionPhase::kSwitch, the target stays until the phase ends. So reads never return to an older
// placement.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "cluster/api/release.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

// The node that proposes a change, and the time.
struct Author {
  NodeId proposer = 0;
  int64_t wall_ms = 0;
};

// The next state: the epoch raised and the change at the head of the history.
ClusterState NextState(const ClusterState& state, const Author& author, std::string what);
// The seats of all members that are not leaving.
std::vector<Seat> SeatsOf(const ClusterState& state);
// Whether a member remains that is not leaving.
bool AnyStays(const ClusterState& state, std::span<const NodeId> gone);
// Whether FORCE has made this ring, and the member has not joined since. It reads the history.
bool OutlivedForce(const ClusterState& state, NodeId member);

// It has the highest level. The caller must still set context_key.
ClusterState NewRing(uint64_t ring_id, const ClusterSettings& settings, const Member& founder,
                     int64_t wall_ms);

// Checks that the node may join, in place of `replaced` if that is not 0.
Result<void> MayJoin(const ClusterState& state, const Member& joiner, NodeId replaced = 0);
// Checks that a node of this release may be a member.
Result<void> MayRun(const ClusterState& state, const Release& release);
Result<ClusterState> WithMember(const ClusterState& state, const Member& joiner, NodeId replaced,
                                const Author& author);
// A member that came back with another address, zone or weight.
Result<ClusterState> WithUpdatedMember(const ClusterState& state, const Member& member,
                                       const Author& author);
// New bus addresses for several members at once. Leaves out those that another member keeps.
Result<ClusterState> WithAddresses(const ClusterState& state, std::map<NodeId, Address> addresses,
                                   const Author& author);
// A leaving member first hands over its data. It departs when it holds nothing.
Result<ClusterState> WithLeaving(const ClusterState& state, NodeId leaver, const Author& author);
Result<ClusterState> WithDeparted(const ClusterState& state, NodeId leaver, const Author& author);
// The members will not come back.
Result<ClusterState> WithRemoved(const ClusterState& state, std::span<const NodeId> gone,
                                 const Author& author);
// The same without a majority: a ring of its own, with a new id. If only leaving members remain,
// they stay.
Result<ClusterState> WithForced(const ClusterState& state, std::span<const NodeId> gone,
                                uint64_t ring_id, const Author& author);
// Makes the latest change one by FORCE, which begins a ring of its own.
ClusterState AsForcedRing(ClusterState state, uint64_t ring_id);
Result<ClusterState> WithSettings(const ClusterState& state, const QuorumSettings& settings,
                                  const Author& author);
ClusterState WithFlush(const ClusterState& state, uint32_t db, uint64_t flushed_before,
                       const Author& author);
// Every member must have pledged a higher level. The same level only ends the pledges.
ClusterState WithLevel(const ClusterState& state, uint32_t level, const Author& author);
// Replaces a provisional context key.
Result<ClusterState> WithKey(const ClusterState& state, const ContextKey& key,
                             const Author& author);
// Ends the current phase, if `placement_version` is still current.
Result<ClusterState> WithNextPhase(const ClusterState& state, uint64_t placement_version,
                                   const Author& author);

// Joins two branches of one ring's state. They arise if a member lies, or returns with an old
// directory. Adds the members, removals and flushes of `other` to `state`. If `state` is later and
// lacks nothing, returns it unchanged.
ClusterState WithBranch(const ClusterState& state, const ClusterState& other);

}  // namespace cartwheel
