#include "storage/lmdb/disk_reserve.h"

#include <algorithm>
#include <filesystem>

namespace cartwheel {

bool IsRoomy(const std::string& directory) {
  constexpr uint64_t kRoomyBytes = 1 << 30;
  return FreeDiskBytes(directory) >= kRoomyBytes;
}

uint64_t FreeDiskBytes(const std::string& directory) {
  std::error_code error;
  const uint64_t bytes = std::filesystem::space(directory, error).available;
  return error ? 0 : bytes;
}

Result<void> DiskReserve::Restore(uint64_t free_in_tree, uint64_t tree_bytes) {
  const std::lock_guard<std::mutex> lock(mutex_);
  // A file that just fits would go again at the next checkpoint.
  const uint64_t spare = full_ ? std::min(bytes_ / 4, tree_bytes / 2) : 0;
  if (const uint64_t free = FreeDiskBytes(directory_);
      spare != 0 && free != 0 && free < bytes_ + spare) {
    full_ = free_in_tree < EnoughInTree();
    return {};
  }
  auto file = files_->Open(path(), OpenMode::kCreate);
  Result<void> done = file ? (*file)->Allocate(bytes_) : std::unexpected(file.error());
  if (!done && done.error().code != ErrorCode::kFull) return done;
  made_ = done.has_value();
  full_ = !made_ && free_in_tree < EnoughInTree();
  // Allocate may have reserved a part of the room.
  if (file && !made_) return files_->Remove(path());
  return {};
}

void DiskReserve::GiveUp() {
  const std::lock_guard<std::mutex> lock(mutex_);
  full_ = true;
  // If the removal fails, the disk stays full, and the caller's next write finds that out.
  if (made_.exchange(false)) (void)files_->Remove(path());
}

}  // namespace cartwheel
