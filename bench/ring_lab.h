// The ring laboratory measures the ring's qualities, with the code that the server runs. Each part
// prints text tables. bench/ring_charts.py draws them for docs/internals/ring-lab.md.
#pragma once

#include <cstdint>
#include <ctime>
#include <vector>

#include "cluster/ring/placement.h"

namespace cartwheel {

// Load-balancing efficiency against metadata, the Dynamo paper's figure 8.
void PrintEfficiency(uint32_t rings);
// How much data a join and a leave move.
void PrintMovement(uint32_t rings);
// How gossip spreads a new epoch, and what it costs when there is none.
void PrintGossip(uint32_t rings);
// Processor time of changes of a large ring.
void PrintTimes();

// These add one seat to a settled ring, or remove one.
Placement With(const PlacementRule& rule, const Placement& present, NodeId joiner);
Placement Without(const PlacementRule& rule, const Placement& present, NodeId leaver);
// Adds the nodes one after the other, starting from a ring of one.
Placement Grown(const PlacementRule& rule, const std::vector<NodeId>& nodes);

// Returns the processor time of this process.
inline double ProcessorMs() { return 1e3 * static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace cartwheel
