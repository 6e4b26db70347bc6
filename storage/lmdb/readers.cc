#include "storage/lmdb/readers.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "storage/lmdb/thread_priority.h"
#include "storage/lmdb/tree/cold_spell.h"

namespace cartwheel {

Readers::Readers(Tree* tree, std::function<void()> wake) : tree_(tree), wake_(std::move(wake)) {
  CHECK(sem_init(&calls_, 0, 0) == 0);
}

Readers::~Readers() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stop_ = true;
  }
  for (size_t i = 0; i < threads_.size(); ++i) sem_post(&calls_);
  for (std::thread& thread : threads_) thread.join();
  sem_destroy(&calls_);
}

uint64_t Readers::Begin(const std::vector<Stretch>& stretches, ReadFor purpose) {
  CHECK(!stretches.empty());
  const bool is_request = purpose == ReadFor::kRequest;
  std::unique_lock<std::mutex> lock(mutex_);
  open_[++begun_] = stretches.size();
  for (const Stretch& stretch : stretches) {
    (is_request ? requested_ : background_).push_back({begun_, stretch});
  }
  const size_t wanted = busy_ + requested_.size() + (MayReadInBackground() ? 1 : 0);
  const size_t called = std::min(is_request ? stretches.size() : 1, uncalled_);
  uncalled_ -= called;
  lock.unlock();
  while (threads_.size() < std::min(wanted, kMostThreads)) threads_.emplace_back([this] { Run(); });
  for (size_t i = 0; i < called; ++i) sem_post(&calls_);
  return begun_;
}

bool Readers::HasRead(uint64_t ticket) {
  const std::lock_guard<std::mutex> lock(mutex_);
  return !open_.contains(ticket);
}

std::vector<uint64_t> Readers::TakeEnded() {
  if (!has_ended_) return {};
  const std::lock_guard<std::mutex> lock(mutex_);
  has_ended_ = false;
  return std::exchange(ended_, {});
}

bool Readers::End(const Task& task) {
  const auto ticket = open_.find(task.ticket);
  if (--ticket->second > 0) return false;
  open_.erase(ticket);
  return true;
}

// A look takes some milliseconds for each GiB.
void Readers::LookAtTree() {
  constexpr uint64_t kMostBytes = uint64_t{1} << 30;
  constexpr std::chrono::seconds kInterval{3};
  const Clock::time_point now = Clock::now();
  if (now < next_look_) return;
  next_look_ = now + kInterval;
  if (tree_->IsAllInMemory(kMostBytes)) warm_until_ = next_look_;
}

void Readers::Run() {
  YieldToOthers();
  DiskWaits waits;
  bool was_request = true;
  std::unique_lock<std::mutex> lock(mutex_);
  while (!stop_) {
    if (requested_.empty() && !MayReadInBackground()) {
      ++uncalled_;
      lock.unlock();
      while (sem_wait(&calls_) != 0) CHECK(errno == EINTR);
      lock.lock();
      continue;
    }
    // Background work gets its one thread first, so that requests cannot starve it.
    const bool is_request = !MayReadInBackground();
    std::deque<Task>& tasks = is_request ? requested_ : background_;
    const Task task = tasks.front();
    tasks.pop_front();
    reads_in_background_ = reads_in_background_ || !is_request;
    ++busy_;
    lock.unlock();
    // Only the waits of requests count, and each look costs a system call.
    if (!std::exchange(was_request, is_request) && is_request) waits.HasWaited();
    if (!is_request) LookAtTree();
    tree_->ReadAhead(task.stretch);
    if (is_request && waits.HasWaited()) met_cold_ = true;
    lock.lock();
    --busy_;
    reads_in_background_ = reads_in_background_ && is_request;
    if (!End(task) || !is_request) continue;
    ended_.push_back(task.ticket);
    if (has_ended_.exchange(true)) continue;  // the loop has been woken already
    lock.unlock();
    wake_();
    lock.lock();
  }
}

}  // namespace cartwheel
