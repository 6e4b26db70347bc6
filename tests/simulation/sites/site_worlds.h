// What the runs and the written tests of several sites do to a World, and ask of it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

// Node i is of site i / nodes_each. After them comes one spare of site 0.
void ShapeSites(int sites, int nodes_each, WorldOptions* options);
// The nodes that have started, and are not gone.
std::vector<int> NodesOfSite(const World& world, int site);
// Cuts or mends all links between the site and the others.
void SetCutOff(World* world, int site, bool is_cut);
// Says why the ring is not at rest: all nodes are up and agree, all sites vote, nothing moves or
// waits in a queue, and all replicas of all sites are equal.
std::optional<std::string> WhySitesDiffer(const World& world);

}  // namespace cartwheel::sim
