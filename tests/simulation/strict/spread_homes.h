// A phase of --strict, on a ring at rest with several strict databases. All members restart, one by
// one. The homes must then spread while clients work, and no request may fail. Some seeds strike
// the first hand-over with a fault.
#pragma once

#include <vector>

#include "tests/simulation/strict/transaction_clients.h"

namespace cartwheel::sim::strict {

// The number of homes at each member, the highest first.
std::vector<size_t> CountHomes(const World& world);

// These report through Requests::Fail. Afterwards the ring is whole again.
void SpreadAfterRestarts(World* world, Requests* requests, TransactionClients* clients,
                         uint64_t seed);
// The operator chooses each present home, so that only a fault causes an election.
void KeepHomes(World* world, Requests* requests);

}  // namespace cartwheel::sim::strict
