// ReadAheadThread: reads pages of the tree that background work is about to need. The loop then
// finds them in the page cache, and does not wait for the disk. All public functions are for the
// loop's thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/lmdb/tree/tree.h"
#include "storage/stretch.h"

namespace cartwheel {

class ReadAheadThread {
 public:
  explicit ReadAheadThread(Tree* tree) : tree_(tree), thread_([this] { Run(); }) {}
  ~ReadAheadThread();  // stops after the current stretch
  ReadAheadThread(const ReadAheadThread&) = delete;
  ReadAheadThread& operator=(const ReadAheadThread&) = delete;

  // Returns a ticket: 1, 2, 3 ...
  uint64_t Begin(std::vector<Stretch> stretches);
  bool HasRead(uint64_t ticket) const { return ended_ >= ticket; }

 private:
  void Run();

  Tree* const tree_;
  uint64_t begun_ = 0;
  std::atomic<uint64_t> ended_{0};
  std::atomic<bool> stop_{false};

  std::mutex mutex_;  // guards jobs_
  std::condition_variable changed_;
  std::deque<std::vector<Stretch>> jobs_;

  std::thread thread_;
};

}  // namespace cartwheel
