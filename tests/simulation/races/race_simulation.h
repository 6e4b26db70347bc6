// `cartwheel-sim --races`: clients race on keys of each type, while one fault at a time strikes a
// ring of three or five with the default quorums. Each slot's requests must be linearizable. The
// seeds take turns between the kinds of fault. The database is strict, unless `--no-strict` is
// given.
#pragma once

#include "tests/simulation/simulation.h"

namespace cartwheel::sim {

SimulationResult SimulateRaces(const SimulationOptions& options);

}  // namespace cartwheel::sim
