// `cartwheel-sim --leases`: dense reads and writes of a few keys, in a ring with read leases. Its
// faults are about as short as a lease, and its clocks are off by 4 %. The seeds take turns: a
// durable ring, a cache, one with flushes and motions, and three nodes with a single fault.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateLeases(const SimulationOptions& options);

}  // namespace cartwheel::sim
