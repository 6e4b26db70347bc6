// One seed of hash fields that expire. Clients work while the network splits, clocks go wrong and
// nodes crash. No disk loses anything. In the end the replicas must be equal, and must store no
// expired field. With an odd seed the hashes have pages, and travel in parts.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

// The seed alone chooses the faults.
SimulationResult SimulateFields(const SimulationOptions& options);

}  // namespace cartwheel::sim
