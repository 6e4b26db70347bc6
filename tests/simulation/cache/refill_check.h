// Checks that planned changes cost a simulated cache no key: a rolling restart, joins and leaves.
// The clients go on meanwhile, so their histories show whether the refill brings an old value back.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tests/simulation/cache/cache_clients.h"

namespace cartwheel::sim {

// All founders must be up, and no fault under way. Returns what has gone wrong.
std::optional<std::string> CheckRefill(World* world, CacheClients* clients, uint64_t seed);

}  // namespace cartwheel::sim
