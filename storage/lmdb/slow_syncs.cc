#include "storage/lmdb/slow_syncs.h"

#include <mutex>

namespace cartwheel {
namespace {

std::mutex running_syncs_mutex;
std::list<RunningSync> running_syncs;  // the oldest first

}  // namespace

SyncNote::SyncNote(const std::string& path) {
  const std::lock_guard<std::mutex> lock(running_syncs_mutex);
  place_ = running_syncs.insert(running_syncs.end(), {path, std::chrono::steady_clock::now()});
}

SyncNote::~SyncNote() {
  const std::lock_guard<std::mutex> lock(running_syncs_mutex);
  running_syncs.erase(place_);
}

std::optional<RunningSync> OldestRunningSync() {
  const std::lock_guard<std::mutex> lock(running_syncs_mutex);
  return running_syncs.empty() ? std::nullopt : std::optional(running_syncs.front());
}

}  // namespace cartwheel
