// Readers: threads that read pages of the tree which somebody is about to need. The loop then finds
// them in the page cache, and does not wait for the disk. A thread waits for one page at a time, so
// a new one starts whenever all are busy. All public functions are for the loop's thread.
#pragma once

#include <semaphore.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/disk_reads.h"
#include "storage/lmdb/tree/tree.h"

namespace cartwheel {

class Readers {
 public:
  // Each takes one of LMDB's 126 places for readers.
  static constexpr size_t kMostThreads = 48;

  // A thread calls `wake` when a ticket for a request has ended.
  Readers(Tree* tree, std::function<void()> wake);
  ~Readers();  // stops after the current stretches
  Readers(const Readers&) = delete;
  Readers& operator=(const Readers&) = delete;

  // Returns a ticket: 1, 2, 3 ... There must be a stretch.
  uint64_t Begin(const std::vector<Stretch>& stretches, ReadFor purpose);
  bool HasRead(uint64_t ticket);
  // The tickets for requests that have ended since the last call.
  std::vector<uint64_t> TakeEnded();
  // Whether a read for a request has waited for the disk since the last call.
  bool TakeMetCold() { return met_cold_ && met_cold_.exchange(false); }
  // Whether a thread has just found the whole tree in memory. Background work then needs no thread,
  // which would search each record once more.
  bool IsTreeWarm() const { return Clock::now() < warm_until_.load(); }

 private:
  using Clock = std::chrono::steady_clock;
  struct Task {
    uint64_t ticket;
    Stretch stretch;
  };

  void Run();
  void LookAtTree();
  // These need the lock.
  bool MayReadInBackground() const { return !background_.empty() && !reads_in_background_; }
  // Returns whether the task was the last one of its ticket.
  bool End(const Task& task);

  Tree* const tree_;
  const std::function<void()> wake_;
  uint64_t begun_ = 0;
  std::vector<std::thread> threads_;
  std::atomic<bool> met_cold_{false};
  std::atomic<bool> has_ended_{false};
  std::atomic<Clock::time_point> warm_until_;
  Clock::time_point next_look_;  // of the thread that reads in the background
  // Idle threads sleep here. A signal of glibc's condition variable may wait until the threads that
  // it woke earlier have run. The loop would then wait for threads of a lower priority.
  sem_t calls_{};

  std::mutex mutex_;  // guards the rest
  std::deque<Task> requested_;
  std::deque<Task> background_;  // one thread at a time, so that it leaves the disk to requests
  bool reads_in_background_ = false;
  std::map<uint64_t, size_t> open_;  // the tasks that each ticket still has
  std::vector<uint64_t> ended_;
  size_t busy_ = 0;
  size_t uncalled_ = 0;  // idle threads that no post to calls_ is meant for
  bool stop_ = false;
};

}  // namespace cartwheel
