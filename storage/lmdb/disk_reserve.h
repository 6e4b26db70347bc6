// DiskReserve: a file that only takes up room. When the disk is full, the node gives it up. The log
// and the checkpoints then have room for the writes that were already accepted. The node refuses
// new values until it can make the file again, or until the tree has enough free room inside.
// Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

#include "base/status.h"
#include "storage/file.h"

namespace cartwheel {

// Whether the disk is far from full. Only then the log and the buffers grow, so that a checkpoint
// still fits. Otherwise the engine gives free room back early.
bool IsRoomy(const std::string& directory);
// 0 if the disk does not tell.
uint64_t FreeDiskBytes(const std::string& directory);

class DiskReserve {
 public:
  DiskReserve(FileSystem* files, std::string directory, uint64_t bytes)
      : files_(files), directory_(std::move(directory)), bytes_(bytes) {}

  // Makes the file. A full disk is no error: full() then depends on the free bytes in the tree.
  // With `tree_bytes`, a full node also wants some room for the tree to grow.
  Result<void> Restore(uint64_t free_in_tree, uint64_t tree_bytes = 0);
  void GiveUp();
  bool full() const { return full_.load(std::memory_order_relaxed); }
  // If false, the caller should try Restore again.
  bool made() const { return made_.load(std::memory_order_relaxed); }
  uint64_t bytes() const { return made() ? bytes_ : 0; }

 private:
  // The most that two buffers need, including the pages that a checkpoint rewrites.
  uint64_t EnoughInTree() const { return 2 * bytes_; }
  std::string path() const { return directory_ + "/reserve"; }

  FileSystem* const files_;
  const std::string directory_;
  const uint64_t bytes_;
  std::mutex mutex_;  // guards the file
  std::atomic<bool> full_{true};
  std::atomic<bool> made_{false};
};

}  // namespace cartwheel
