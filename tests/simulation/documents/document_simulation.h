// One seed of JSON documents and Bloom filters, with deletions, expiries and flushes. The seeds
// take turns: a plain ring, a cache, strict databases, two sites. No disk loses anything. In the
// end the replicas must be equal, and none may store the elements of a key that does not exist.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

// The seed alone chooses the faults.
SimulationResult SimulateDocuments(const SimulationOptions& options);

}  // namespace cartwheel::sim
