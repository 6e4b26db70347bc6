// ColdSpell: the time in which the tree's pages may not be in memory. Asking before each read costs
// system calls, and most stores fit into the page cache. So the engine asks only during a spell. It
// begins when a read of the loop has waited for the disk, and ends ten seconds after the last wait.
// The loop's thread.
#pragma once

#include <cstdint>

namespace cartwheel {

// Follows the major page faults of the thread that has made it.
class DiskWaits {
 public:
  DiskWaits() { HasWaited(); }
  // Since the last call.
  bool HasWaited();

 private:
  int64_t faults_ = 0;
};

class ColdSpell {
 public:
  static constexpr int64_t kLengthMs = 10'000;

  bool lasts() const { return lasts_; }
  void Begin();
  // Call it after each read of the tree. It makes a system call only once in a tick of the kernel.
  void NoteRead();
  // `met_cold`: another thread has waited for the disk in the loop's place.
  void EndTurn(bool met_cold);

 private:
  DiskWaits waits_;
  int64_t looked_ms_ = 0;
  int64_t ends_ms_ = 0;
  bool lasts_ = false;
};

}  // namespace cartwheel
