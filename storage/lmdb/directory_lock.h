// DirectoryLock: allows one process per data directory, by flock on its file LOCK. The lock lasts
// until destruction. The kernel releases it however the process ends.
#pragma once

#include <string>

#include "base/status.h"

namespace cartwheel {

class DirectoryLock {
 public:
  static Result<DirectoryLock> Take(const std::string& directory);
  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&&) = delete;
  ~DirectoryLock();

 private:
  explicit DirectoryLock(int descriptor) : descriptor_(descriptor) {}
  int descriptor_;
};

}  // namespace cartwheel
