#include "storage/lmdb/checkpointer.h"

#include <sys/resource.h>

#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// The most bytes in one transaction, so that LMDB has few dirty pages.
constexpr uint64_t kBatchBytes = 8 << 20;
// How often the thread checks a full disk again.
constexpr std::chrono::seconds kRoomInterval{1};

// Lowers the priority, so that threads that answer clients go first. Linux sets it per thread.
void YieldToOthers() {
  constexpr int kNice = 10;
  (void)setpriority(PRIO_PROCESS, 0, kNice);  // 0: the calling thread; a failure does no harm
}

tl::unexpected<Status> Stopped() { return Error(ErrorCode::kIo, "the checkpoint was stopped"); }

}  // namespace

Checkpointer::Checkpointer(CheckpointerOptions options, Tree* tree, LogSyncer* syncer,
                           DiskReserve* reserve)
    : options_(std::move(options)),
      tree_(tree),
      syncer_(syncer),
      reserve_(reserve),
      thread_([this] { Run(); }) {}

Checkpointer::~Checkpointer() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stop_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

Checkpointer::JobPhase Checkpointer::phase() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return phase_;
}

Result<void> Checkpointer::state() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return state_;
}

bool Checkpointer::wants_growth() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return wants_growth_;
}

void Checkpointer::Grown() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    wants_growth_ = false;
  }
  changed_.notify_all();
}

void Checkpointer::Start(CheckpointJob job) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    CHECK(phase_ == JobPhase::kIdle);
    job_ = std::move(job);
    progress_ = 0;
    phase_ = JobPhase::kWriting;
  }
  changed_.notify_all();
}

void Checkpointer::CleanUp(std::shared_ptr<const ObjectBuffer> buffer) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    CHECK(phase_ == JobPhase::kWritten);
    retired_ = std::move(buffer);
    phase_ = JobPhase::kCleaning;
  }
  changed_.notify_all();
}

std::optional<Segment> Checkpointer::TakeSpare() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return std::exchange(spare_, std::nullopt);
}

void Checkpointer::WaitForChange(JobPhase seen, std::chrono::microseconds limit) {
  std::unique_lock<std::mutex> lock(mutex_);
  changed_.wait_for(lock, limit, [&] { return phase_ != seen || !state_ || wants_growth_; });
}

void Checkpointer::SetPhase(JobPhase phase) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    phase_ = phase;
  }
  changed_.notify_all();
  options_.wake();
}

void Checkpointer::Run() {
  YieldToOthers();
  LogMark mark;
  for (;;) {
    std::unique_lock<std::mutex> lock(mutex_);
    const auto has_work = [this] {
      return stop_ || phase_ == JobPhase::kWriting || phase_ == JobPhase::kCleaning;
    };
    if (!reserve_->made() || index_lacks_room_) {
      changed_.wait_for(lock, kRoomInterval, has_work);
    } else if (tree_->IsIndexed()) {
      changed_.wait(lock, has_work);
    }
    if (stop_) return;
    const JobPhase phase = phase_;
    lock.unlock();

    Result<void> done;
    if (phase == JobPhase::kWriting) {
      done = WriteBuffer(&mark);
    } else if (phase == JobPhase::kCleaning) {
      done = RemoveSegments(mark);
    } else if (!tree_->IsIndexed() && reserve_->made()) {
      done = IndexSome();
    }
    if (done && !reserve_->made()) done = reserve_->Restore(tree_->FreeBytes());
    if (!done) return Fail(std::move(done));
    if (phase == JobPhase::kWriting) SetPhase(JobPhase::kWritten);
    if (phase == JobPhase::kCleaning) SetPhase(JobPhase::kIdle);
  }
}

void Checkpointer::Fail(Result<void> failure) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    state_ = std::move(failure);
  }
  changed_.notify_all();
  options_.wake();
}

// If the map or the disk is full, the step waits for a checkpoint to make room.
Result<void> Checkpointer::IndexSome() {
  const auto outcome = tree_->IndexSome();
  if (!outcome) return tl::unexpected(outcome.error());
  index_lacks_room_ = *outcome != Tree::BatchOutcome::kDone;
  indexed_ = true;
  options_.wake();
  return {};
}

Result<void> Checkpointer::WriteBuffer(LogMark* mark) {
  std::unique_lock<std::mutex> lock(mutex_);
  CheckpointJob job = std::exchange(job_, {});
  lock.unlock();
  job.retired.reset();
  *mark = job.mark;
  // The tree must never be ahead of the log. After a power loss it would show only some of the
  // writes that the log lost.
  if (auto done = syncer_->WaitSynced(job.last_sequence); !done) return done;
  if (auto done = WriteAll(job); !done) return done;
  if (job.spare.has_value()) {
    if (auto done = MakeSpare(*job.spare, job.mark); !done) return done;
  }
  ++checkpoints_;
  return {};
}

Result<void> Checkpointer::MakeSpare(const SegmentPlan& plan, const LogMark& mark) {
  for (bool removed = false;;) {
    auto segment = MakeSegment(plan);
    if (segment) {
      const std::lock_guard<std::mutex> lock(mutex_);
      spare_ = std::move(*segment);
      return {};
    }
    if (segment.error().code != ErrorCode::kFull) return tl::unexpected(segment.error());
    // The tree has the old segments' records, and the spare needs their room now.
    auto done = std::exchange(removed, true) ? WaitForRoom() : RemoveSegments(mark);
    if (!done) return done;
  }
}

Result<void> Checkpointer::WriteAll(const CheckpointJob& job) {
  const bool finds_journal = tree_->HasDueJournal();  // of a checkpoint that a crash has ended
  const auto entries = job.buffer->InOrder();
  std::span<const ObjectBuffer::Entry* const> left(entries);
  do {
    uint64_t bytes = 0;
    size_t count = 0;
    while (count < left.size() && count < options_.batch_records && bytes < kBatchBytes) {
      ObjectBuffer::LookAhead(left, count);
      bytes += left[count++]->image.view().size();
    }
    const bool last = count == left.size();
    const Tree::Batch batch{left.first(count), &job.leaves,
                            last ? std::optional(job.mark) : std::nullopt, job.swept_flushes};
    left = left.subspan(count);
    while (last && tree_->HasDueJournal()) {
      auto done = WriteOne([this] { return tree_->ApplySomeDue(options_.before_commit); });
      if (!done) return done;
    }
    auto done = WriteOne([&] { return tree_->WriteBatch(batch, options_.before_commit); });
    if (!done) return done;
    progress_ += count;
  } while (!left.empty());
  if (finds_journal) indexed_ = true;
  return {};
}

Result<void> Checkpointer::WriteOne(const std::function<Result<Tree::BatchOutcome>()>& write) {
  for (;;) {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (stop_) return Stopped();
    }
    const auto outcome = write();
    if (!outcome) return tl::unexpected(outcome.error());
    Result<void> done;
    switch (*outcome) {
      case Tree::BatchOutcome::kDone: return {};
      case Tree::BatchOutcome::kMapFull: done = WaitForGrowth(); break;
      case Tree::BatchOutcome::kDiskFull: done = WaitForRoom(); break;
    }
    if (!done) return done;
  }
}

Result<void> Checkpointer::WaitForGrowth() {
  std::unique_lock<std::mutex> lock(mutex_);
  wants_growth_ = true;
  changed_.notify_all();
  lock.unlock();
  options_.wake();
  lock.lock();
  changed_.wait(lock, [this] { return !wants_growth_ || stop_; });
  if (stop_) return Stopped();
  return {};
}

// Gives up the reserve first. If that was not enough, waits.
Result<void> Checkpointer::WaitForRoom() {
  if (!reserve_->full()) {
    reserve_->GiveUp();
    return {};
  }
  std::unique_lock<std::mutex> lock(mutex_);
  changed_.wait_for(lock, kRoomInterval, [this] { return stop_; });
  if (stop_) return Stopped();
  return {};
}

Result<void> Checkpointer::RemoveSegments(const LogMark& mark) {
  std::unique_lock<std::mutex> lock(mutex_);
  std::shared_ptr<const ObjectBuffer> buffer = std::move(retired_);
  lock.unlock();
  buffer.reset();
  auto names = options_.files->List(options_.directory);
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) {
    const auto number = SegmentNumber(name);
    if (!number.has_value() || *number >= mark.segment) continue;
    if (auto done = options_.files->Remove(options_.directory + "/" + name); !done) return done;
  }
  return {};
}

}  // namespace cartwheel
