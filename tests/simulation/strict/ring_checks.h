// Looks into the nodes and disks of a ring with strict databases.
#pragma once

#include <vector>

#include "tests/simulation/strict/history.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim::strict {

// The nodes that have started, and are not gone.
std::vector<int> MembersOf(const World& world);
// These two ask the first member, which must be ready. The home comes first.
std::vector<int> ReplicasOf(const World& world, uint32_t db);
// Says which replica has other records than the rest, or which other node has any.
Finding UnequalCopies(const World& world, uint32_t db);

// Nothing if all members are up, and agree on a ring at rest.
Finding Unsettled(const World& world);
// Nothing if each replica of each strict database says that it counts, and has no damaged record.
Finding Unsound(const World& world);

}  // namespace cartwheel::sim::strict
