// Checkpointer: the thread that writes frozen object buffers into the tree, in order, in synced
// transactions of bounded size. It then makes the next spare segment, removes the old segments and
// frees buffers. So the loop never pays for that. All public functions are for the loop's thread.
//
//   idle --Start--> writing --(written)--> CleanUp --> cleaning --> idle
//
// While it is idle, it builds the tree's index of due times anew, if that is needed.
//
// While it writes, it may need the loop: the map grows only while no thread reads (wants_growth).
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "base/status.h"
#include "storage/lmdb/disk_reserve.h"
#include "storage/lmdb/log/log.h"
#include "storage/lmdb/log/log_syncer.h"
#include "storage/lmdb/object_buffer.h"
#include "storage/lmdb/tree/tree.h"

namespace cartwheel {

struct CheckpointJob {
  std::shared_ptr<const ObjectBuffer> buffer;
  LogMark mark;                      // stored once the buffer is written
  uint64_t last_sequence;            // in the buffer, which may hold more than the mark covers
  std::optional<SegmentPlan> spare;  // made after the buffer is written
  LeafChanges leaves;
  std::shared_ptr<const ObjectBuffer> retired;  // no longer needed; freed first
  uint64_t swept_flushes = 0;
};

struct CheckpointerOptions {
  FileSystem* files = nullptr;
  std::string directory;
  std::function<void()> wake;
  std::function<void()> before_commit;  // may be empty; tests die here
  size_t batch_records = 0;
};

class Checkpointer {
 public:
  Checkpointer(CheckpointerOptions options, Tree* tree, LogSyncer* syncer, DiskReserve* reserve);
  ~Checkpointer();  // stops a running job after its current transaction
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  enum class JobPhase : uint8_t { kIdle, kWriting, kWritten, kCleaning };
  JobPhase phase();
  Result<void> state();
  bool wants_growth();
  void Grown();

  void Start(CheckpointJob job);  // kIdle -> kWriting
  // kWritten -> kCleaning. Frees the buffer unless it is still shared.
  void CleanUp(std::shared_ptr<const ObjectBuffer> buffer);
  std::optional<Segment> TakeSpare();
  // Waits until the phase, the state or wants_growth changes, at most for `limit`.
  void WaitForChange(JobPhase seen, std::chrono::microseconds limit);

  // How many entries of the current buffer are in the tree.
  uint64_t progress() const { return progress_.load(std::memory_order_relaxed); }
  // Whether the index has grown since the last call, other than by a checkpoint.
  bool TakeIndexed() {
    return indexed_.load(std::memory_order_relaxed) && indexed_.exchange(false);
  }
  uint64_t checkpoints() const { return checkpoints_.load(std::memory_order_relaxed); }

 private:
  void Run();
  void Fail(Result<void> failure);
  Result<void> IndexSome();
  Result<void> WriteBuffer(LogMark* mark);
  Result<void> MakeSpare(const SegmentPlan& plan, const LogMark& mark);
  Result<void> WriteAll(const CheckpointJob& job);
  Result<void> WriteOne(const std::function<Result<Tree::BatchOutcome>()>& write);
  Result<void> RemoveSegments(const LogMark& mark);
  Result<void> WaitForGrowth();
  Result<void> WaitForRoom();
  void SetPhase(JobPhase phase);

  const CheckpointerOptions options_;
  Tree* const tree_;
  LogSyncer* const syncer_;
  DiskReserve* const reserve_;
  std::atomic<uint64_t> progress_{0};
  std::atomic<uint64_t> checkpoints_{0};
  std::atomic<bool> indexed_{false};
  bool index_lacks_room_ = false;  // for the thread alone

  std::mutex mutex_;  // guards all below
  std::condition_variable changed_;
  JobPhase phase_ = JobPhase::kIdle;
  CheckpointJob job_;
  std::shared_ptr<const ObjectBuffer> retired_;
  std::optional<Segment> spare_;
  bool wants_growth_ = false;
  bool stop_ = false;
  Result<void> state_;

  std::thread thread_;
};

}  // namespace cartwheel
