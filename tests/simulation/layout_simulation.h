// The run of one seed in which operators change the layout of database 0 again and again, while
// clients write and faults strike. Only FLUSH may take a value, no value may outlive its layout,
// and the database must open again. Without faults, no client may get an error.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateLayouts(const SimulationOptions& options);

}  // namespace cartwheel::sim
