// Paced writes: a disk that syncs 512 MB at once serves nothing else for a second. So the engine
// syncs a large value a few MiB at a time (docs/internals/storage.md).
#pragma once

#include <cstddef>

namespace cartwheel {

inline constexpr size_t kMostUnsyncedBytes = 8 << 20;

// While a PacedWrites exists, the large writes of its thread are paced.
class PacedWrites {
 public:
  PacedWrites() { active_ = true; }
  PacedWrites(const PacedWrites&) = delete;
  ~PacedWrites() { active_ = false; }
  static bool active() { return active_; }

 private:
  static constinit thread_local bool active_;
};

}  // namespace cartwheel
