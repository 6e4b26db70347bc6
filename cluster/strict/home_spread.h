// Where the homes of the strict databases should lie (docs/internals/strict.md#spread-homes). These
// are pure functions of what each node knows.
#pragma once

#include <cstddef>
#include <map>
#include <span>

#include "cluster/api/types.h"

namespace cartwheel::strict {

// For each node: the number of its databases.
using HomeCounts = std::map<NodeId, size_t>;

// Call it for each database, by number. Returns the first of the voters that have been wanted
// least so far, and counts it. Returns 0 if there is no voter.
NodeId WantNextHome(std::span<const NodeId> voters, HomeCounts* wanted);

// Whether the node has more homes than its share, and the wanted homes lie more evenly than the
// present ones. So a single database never moves, and neither do two that have swapped their homes.
bool ShouldShedHome(NodeId node, const HomeCounts& present, const HomeCounts& wanted);

}  // namespace cartwheel::strict
