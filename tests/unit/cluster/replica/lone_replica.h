// LoneReplica: a replica over an engine, for tests of the parts that only walk its records.
#pragma once

#include "cluster/replica/replica.h"

namespace cartwheel {

struct LoneReplica {
  explicit LoneReplica(StorageEngine* engine)
      : replica(1, engine, &clock, Births(0, 0), {}, &counters) {}

  HybridClock clock;
  StatusCounters counters;
  Replica replica;
};

}  // namespace cartwheel
