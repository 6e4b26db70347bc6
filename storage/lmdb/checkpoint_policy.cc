#include "storage/lmdb/checkpoint_policy.h"

#include <algorithm>

#include "base/memory_budgets.h"

namespace cartwheel {
namespace {

// Clients get a part of the next buffer at once, and more with each step of the checkpoint. So they
// wait often and briefly, and not once for the whole checkpoint.
double ShareOfClients(double done) { return 0.35 + 0.4 * done; }

}  // namespace

CheckpointBounds GrownBounds(const CheckpointBounds& least, const StoreRoom& room) {
  constexpr uint64_t kTreePerBuffer = 4;
  // The disk must hold two logs, and the pages that the tree gains from two buffers.
  constexpr uint64_t kFreeDiskPerBuffer = 16;
  const uint64_t bytes =
      std::min({room.rewritten_bytes / kTreePerBuffer, room.buffer_memory_bytes,
                room.free_disk_bytes / kFreeDiskPerBuffer, kMostWriteBufferBytes});
  if (bytes <= least.buffer_bytes) return least;
  return {bytes, std::max(least.log_bytes, bytes)};
}

WriteHold HoldDuringCheckpoint(double done, double used) {
  constexpr double kLeadOfPeers = 0.2;
  constexpr double kShareOfAnswers = 1.25;
  if (used < ShareOfClients(done)) return WriteHold::kNone;
  if (used < ShareOfClients(done) + kLeadOfPeers) return WriteHold::kClients;
  return used < kShareOfAnswers ? WriteHold::kPeers : WriteHold::kAll;
}

bool IsCheckpointLate(double done, double used) {
  constexpr double kMargin = 0.2;
  return used + kMargin >= ShareOfClients(done);
}

}  // namespace cartwheel
