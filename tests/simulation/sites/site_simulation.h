// A run with two or three sites (cartwheel-sim --sites). Besides the usual faults, whole sites
// join, are cut off, go away, leave and get lost, and a database's home site moves. In half
// of the runs, that database is strict.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateSites(const SimulationOptions& options);

}  // namespace cartwheel::sim
