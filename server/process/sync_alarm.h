// SyncAlarm: logs a sync that hangs, and its end. It has a thread of its own, because the loop
// itself may be waiting for that sync.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

namespace cartwheel {

class SyncAlarm {
 public:
  SyncAlarm() : thread_([this] { Run(); }) {}
  ~SyncAlarm();
  SyncAlarm(const SyncAlarm&) = delete;
  SyncAlarm& operator=(const SyncAlarm&) = delete;

 private:
  void Run();

  std::mutex mutex_;  // guards stop_
  std::condition_variable changed_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace cartwheel
