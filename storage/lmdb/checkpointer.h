// Checkpointer: the thread that writes frozen object buffers into the tree, in order, in synced
// transactions of bounded size. It then makes the next spare segment, removes the old segments and
// frees buffers. So the loop never pays for that. All public functions are for the loop's thread.
//
//   idle --Start--> writing --(written)--> CleanUp --> cleaning --> idle
//
// While it is idle, it tends the tree in small steps. It builds the index of due times anew,
// deletes loose pages, compresses records that have come to rest, and shrinks the file.
// Checkpoints may leave it no idle time, so each clean-up also does some of the last three.
//
// At any time it may need the loop: the map changes only while no thread reads (wants_remap).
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
  LogSyncer* syncer = nullptr;       // nullptr during a replay: the log is synced, and stays
  uint64_t last_sequence = 0;        // in the buffer, which may hold more than the mark covers
  std::optional<SegmentPlan> spare;  // made after the buffer is written
  LeafChanges leaves;
  std::shared_ptr<const ObjectBuffer> retired;  // no longer needed; freed first
  uint64_t swept_flushes = 0;
  const PagesByPosition* pages = nullptr;  // the loop keeps them until the buffer is written
  uint64_t next_page = 0;
  std::chrono::seconds rest_time{};  // of Tree::Batch
};

struct CheckpointerOptions {
  FileSystem* files = nullptr;
  std::string directory;
  std::function<void()> wake;
  std::function<void()> before_commit;  // may be empty; tests die here
  size_t batch_records = 0;
  const FilesInUse* files_in_use = nullptr;
  uint64_t least_shrink_bytes = 0;
  std::chrono::seconds rest_time{};
};

class Checkpointer {
 public:
  Checkpointer(CheckpointerOptions options, Tree* tree, DiskReserve* reserve);
  ~Checkpointer();  // stops a running job after its current transaction
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  enum class JobPhase : uint8_t { kIdle, kWriting, kWritten, kCleaning };
  JobPhase phase();
  Result<void> state();
  bool wants_remap() const { return wants_remap_; }
  void Remapped();

  void Start(CheckpointJob job);  // kIdle -> kWriting
  // kWritten -> kCleaning. Frees the memory unless it is still shared.
  void CleanUp(std::shared_ptr<const void> memory);
  std::optional<Segment> TakeSpare();
  // Waits until the phase, the state or wants_remap changes, at most for `limit`.
  void WaitForChange(JobPhase seen, std::chrono::microseconds limit);

  // The share of the current job that is done, from 0 to 1.
  double progress() const { return progress_.load(std::memory_order_relaxed); }
  // A late checkpoint does not yield the processor, and wakes the loop after each transaction.
  void set_late(bool is_late) { is_late_.store(is_late, std::memory_order_relaxed); }
  // Whether the index has grown since the last call, other than by a checkpoint.
  bool TakeIndexed() {
    return indexed_.load(std::memory_order_relaxed) && indexed_.exchange(false);
  }
  uint64_t checkpoints() const { return checkpoints_.load(std::memory_order_relaxed); }
  uint64_t shrinks() const { return shrinks_.load(std::memory_order_relaxed); }

 private:
  using Clock = std::chrono::steady_clock;

  void Run();
  void Fail(Result<void> failure);
  Result<void> IndexSome();
  // Returns how many pages it has deleted.
  Result<size_t> SweepSome();
  // Whether the copy is under way, or should begin.
  bool WantsShrink();
  // Returns whether the copy still lacks some of the latest writes.
  Result<bool> ShrinkSome();
  Result<void> CompressSome();
  void AddProgress(double share);
  // One step of the idle work.
  Result<void> Tend();
  Result<void> KeepPace();
  Result<void> WritePages(const CheckpointJob& job);
  Result<void> WriteBuffer(LogMark* mark);
  Result<void> MakeSpare(const SegmentPlan& plan, const LogMark& mark);
  Result<void> WriteAll(const CheckpointJob& job);
  Result<void> WriteOne(const std::function<Result<Tree::BatchOutcome>()>& write);
  Result<void> RemoveSegments(const LogMark& mark);
  Result<void> WaitForRemap();
  // Returns false if there is nothing left to give up.
  bool GiveUpSomeRoom();
  Result<void> WaitForRoom();
  void SetPhase(JobPhase phase);

  const CheckpointerOptions options_;
  Tree* const tree_;
  DiskReserve* const reserve_;
  std::atomic<double> progress_{0};
  std::atomic<bool> is_late_{false};
  std::atomic<uint64_t> checkpoints_{0};
  std::atomic<bool> indexed_{false};
  std::atomic<uint64_t> shrinks_{0};
  std::atomic<bool> wants_remap_{false};  // changes under the lock

  // For the thread alone.
  bool index_lacks_room_ = false;
  bool sweep_waits_ = false;
  size_t written_pages_ = 0;     // by the last checkpoint
  bool may_be_sparse_ = false;   // the tree has changed since ShouldShrink
  Clock::time_point next_look_;  // for ShouldShrink
  std::optional<Clock::time_point> copy_failed_;
  double share_of_row_ = 0;         // the progress that one entry or page makes
  Clock::time_point compress_due_;  // for the next step of CompressSome
  Tree::RowName compress_from_;

  std::mutex mutex_;  // guards all below
  std::condition_variable changed_;
  JobPhase phase_ = JobPhase::kIdle;
  CheckpointJob job_;
  std::shared_ptr<const void> retired_;
  std::optional<Segment> spare_;
  bool stop_ = false;
  Result<void> state_;

  std::thread thread_;
};

}  // namespace cartwheel
