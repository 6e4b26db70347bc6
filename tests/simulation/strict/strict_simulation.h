// One seed of `cartwheel-sim --strict` (docs/internals/testing.md). Clients use strict databases
// under faults. Then the world heals, and their history must be that of one Redis.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateStrict(const SimulationOptions& options);

}  // namespace cartwheel::sim
