// The sweeps walk over the records of this node, some at a time, and drop the values that have
// ended. FlushSweep and ExpirySweep decide when. Both pause while the engine takes nothing.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"

namespace cartwheel {

// Drops the records of a db (kAllDbs: of all) that were written before `flushed_before`. Looks at
// up to `budget` records from `*from` to `last`. A dropped record counts as ten, because it takes
// that much longer. Returns false at the end.
bool SweepFlushed(StorageEngine* engine, uint32_t db, uint64_t flushed_before, uint32_t budget,
                  Position* from, const Position& last = kLastPosition);

// One walk of SweepExpired over all records.
struct ExpiryWalk {
  Position from;
  int64_t first_end_ms = kNoEnd;  // of the work that the walk has seen and left
};

// Empties the values that had expired at `wall_ms`, so that they count as deleted. Looks at up to
// `budget` records, and returns false at the end. Adds the keys that lost their last value to
// *gone. Adds the collections that have expired or lack a tombstone to *ended: only an event can
// empty those.
bool SweepExpired(Replica* replica, int64_t wall_ms, uint32_t budget, ExpiryWalk* walk,
                  std::vector<Key>* gone, std::vector<EndedKey>* ended);

}  // namespace cartwheel
