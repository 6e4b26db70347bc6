// One seed of a cache: nodes evict keys at random while clients work and faults strike. An even
// seed has one fault at a time, and its sloppy writes bind at once. An odd seed has many faults
// at once, and its ring changes. There a write binds only if W replicas have acknowledged it.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

// The seed alone chooses the faults.
SimulationResult SimulateCache(const SimulationOptions& options);

}  // namespace cartwheel::sim
