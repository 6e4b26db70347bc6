// The changes of a ClusterState that concern its resolvers, as pure functions.
#pragma once

#include "cluster/api/resolver_change.h"
#include "cluster/ring/state_changes.h"

namespace cartwheel {

// The error is a line for the client.
Result<ClusterState> WithResolverChange(const ClusterState& state, const ResolverChange& change,
                                        const Author& author);
bool HasResolverChange(const ClusterState& state, const ResolverChange& change);

}  // namespace cartwheel
