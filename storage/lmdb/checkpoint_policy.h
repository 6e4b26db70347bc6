// When the durable engine begins a checkpoint, and who waits while one is late. These functions
// only compute. See docs/internals/checkpoints.md.
#pragma once

#include <cstdint>

#include "storage/engine_views.h"

namespace cartwheel {

// A checkpoint begins when the buffer or the log reaches its bound.
struct CheckpointBounds {
  uint64_t buffer_bytes = 0;
  uint64_t log_bytes = 0;
};

struct StoreRoom {
  uint64_t rewritten_bytes = 0;  // of the tree's pages that scattered writes rewrite
  uint64_t free_disk_bytes = 0;
  uint64_t buffer_memory_bytes = 0;  // that each of the two buffers may take
};

// A checkpoint of scattered keys rewrites most of the tree, so a larger tree needs rarer ones.
// Returns the bounds for this store, which are never below `least`.
CheckpointBounds GrownBounds(const CheckpointBounds& least, const StoreRoom& room);

// During a checkpoint. It has done the share `done` of its work, and the next buffer has used the
// share `used` of its bounds.
WriteHold HoldDuringCheckpoint(double done, double used);
// Whether writers will have to wait unless the checkpoint gets faster.
bool IsCheckpointLate(double done, double used);

}  // namespace cartwheel
