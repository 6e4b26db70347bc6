// Notes the syncs that are under way in this process, so that somebody can report one that hangs.
// Any thread.
#pragma once

#include <chrono>
#include <list>
#include <optional>
#include <string>

namespace cartwheel {

struct RunningSync {
  std::string path;
  std::chrono::steady_clock::time_point since;
};

// Lives as long as one sync.
class SyncNote {
 public:
  explicit SyncNote(const std::string& path);
  ~SyncNote();
  SyncNote(const SyncNote&) = delete;
  SyncNote& operator=(const SyncNote&) = delete;

 private:
  std::list<RunningSync>::iterator place_;
};

std::optional<RunningSync> OldestRunningSync();

}  // namespace cartwheel
