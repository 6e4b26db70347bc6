#include "storage/lmdb/read_ahead.h"

#include <utility>

namespace cartwheel {

ReadAheadThread::~ReadAheadThread() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stop_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

uint64_t ReadAheadThread::Begin(std::vector<Stretch> stretches) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    jobs_.push_back(std::move(stretches));
  }
  changed_.notify_one();
  return ++begun_;
}

void ReadAheadThread::Run() {
  for (;;) {
    std::unique_lock<std::mutex> lock(mutex_);
    changed_.wait(lock, [this] { return stop_ || !jobs_.empty(); });
    if (stop_) return;
    const std::vector<Stretch> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    for (const Stretch& stretch : job) {
      if (!stop_) tree_->ReadAhead(stretch);
    }
    ++ended_;
  }
}

}  // namespace cartwheel
