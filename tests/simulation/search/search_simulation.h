// One seed of documents and queries under faults, judged by tests/simulation/search/reference.h.
// The seeds take turns: a spread ring, a cache, a strict database, two sites, a database that stays
// together. At rest, each node must find exactly what reads find, and nothing after a flush.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateSearch(const SimulationOptions& options);

}  // namespace cartwheel::sim
