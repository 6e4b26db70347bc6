// The changes of a ClusterState that concern strict databases, as pure functions.
#pragma once

#include <span>

#include "cluster/ring/state_changes.h"

namespace cartwheel {

// For a new ring. Leaves out the databases that cannot be strict.
void AddStrictDatabases(const TogetherSet& databases, ClusterState* state);

// Checks that a switch of the database may begin.
Result<void> MaySwitchStrict(const ClusterState& state, uint32_t db);
// Refuses a small site as a strict database's home site. FORCE skips this check.
Result<void> HasCopiesForStrict(const ClusterState& state, uint8_t site_number);

// From kOn to kOn, it notes that the operator accepts a loss.
ClusterState WithStrictMode(const ClusterState& state, uint32_t db, StrictMode mode,
                            const Author& author);

// Fails if these nodes and the removed ones are a majority of a strict database's replicas.
Result<void> SparesStrictMajorities(const ClusterState& state, std::span<const NodeId> gone);

}  // namespace cartwheel
