#include "cluster/ring/resolver_changes.h"

#include <fmt/format.h>

#include <utility>

namespace cartwheel {

Result<ClusterState> WithResolverChange(const ClusterState& state, const ResolverChange& change,
                                        const Author& author) {
  Resolvers::key_type place(change.db, change.prefix);
  if (change.resolver && !change.replaces && state.resolvers.contains(place))
    return Error(ErrorCode::kInvalid, "BUSYKEY the prefix has another resolver");
  ClusterState next = NextState(
      state, author,
      fmt::format("RESOLVER {} in database {}", change.resolver ? "SET" : "DEL", change.db));
  if (change.resolver) {
    next.resolvers[std::move(place)] = *change.resolver;
  } else {
    next.resolvers.erase(place);
  }
  if (auto fits = CheckBounds(next.resolvers); !fits) return std::unexpected(fits.error());
  return next;
}

bool HasResolverChange(const ClusterState& state, const ResolverChange& change) {
  const auto found = state.resolvers.find({change.db, change.prefix});
  return found == state.resolvers.end() ? !change.resolver : found->second == change.resolver;
}

}  // namespace cartwheel
