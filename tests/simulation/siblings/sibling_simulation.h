// One seed of writes with contexts, and of the conflicts that they leave. The seeds take turns:
// a ring whose nodes agree on who is alive, a ring with cuts, two sites, and a ring with any fault.
//
// Always: each node's count of conflicts, and at rest the ring's list, fit the stored records.
// While no disk loses anything: a value is replaced only by a writer that has seen it.
// While the nodes agree: of the conditional writes with one context, one succeeds at most.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

// The seed alone chooses the faults.
SimulationResult SimulateSiblings(const SimulationOptions& options);

}  // namespace cartwheel::sim
