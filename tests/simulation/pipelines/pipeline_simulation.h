// The simulation of mixed pipelines (docs/internals/runs.md). The seeds take turns: a plain ring, a
// cache, a strict database, and two sites. Besides the usual faults, homes die within their rounds,
// or a node hangs or dies while another one returns.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulatePipelines(const SimulationOptions& options);

}  // namespace cartwheel::sim
