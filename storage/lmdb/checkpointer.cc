#include "storage/lmdb/checkpointer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/lmdb/thread_priority.h"

namespace cartwheel {
namespace {

// The most bytes in one transaction, so that LMDB has few dirty pages.
constexpr uint64_t kBatchBytes = 8 << 20;
// About this share of a checkpoint of expiring keys goes into the index of due times.
constexpr double kShareOfDueJournal = 0.25;
// How often the thread checks a full disk again.
constexpr std::chrono::seconds kRoomInterval{1};
// How often it asks whether the file should shrink, and how long it rests after a failed copy.
constexpr std::chrono::seconds kLookInterval{2};
constexpr std::chrono::seconds kShrinkRetry{600};
constexpr std::chrono::seconds kFullShrinkRetry{10};

// Each record may need a new page, and the pages that it frees serve only the next transaction but
// one. So on a full disk, smaller transactions leave more room.
size_t RecordsInBatch(const CheckpointerOptions& options, const DiskReserve& reserve) {
  return reserve.full() ? (options.batch_records + 3) / 4 : options.batch_records;
}

std::unexpected<Status> Stopped() { return Error(ErrorCode::kIo, "the checkpoint was stopped"); }

}  // namespace

Checkpointer::Checkpointer(CheckpointerOptions options, Tree* tree, DiskReserve* reserve)
    : options_(std::move(options)), tree_(tree), reserve_(reserve), thread_([this] { Run(); }) {}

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

void Checkpointer::Remapped() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    wants_remap_ = false;
  }
  changed_.notify_all();
}

void Checkpointer::Start(CheckpointJob job) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    CHECK(phase_ == JobPhase::kIdle);
    job_ = std::move(job);
    progress_ = 0;
    is_late_ = false;
    phase_ = JobPhase::kWriting;
  }
  changed_.notify_all();
}

void Checkpointer::CleanUp(std::shared_ptr<const void> memory) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    CHECK(phase_ == JobPhase::kWritten);
    retired_ = std::move(memory);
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
  changed_.wait_for(lock, limit, [&] { return phase_ != seen || !state_ || wants_remap_; });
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
    const bool is_busy = (reserve_->made() && !tree_->IsIndexed() && !index_lacks_room_) ||
                         (tree_->HasLoosePages() && !sweep_waits_) || tree_->IsShrinking() ||
                         Clock::now() >= compress_due_;
    const bool polls =
        !reserve_->made() || !tree_->IsIndexed() || tree_->HasLoosePages() || may_be_sparse_;
    if (!polls && !is_busy) changed_.wait_until(lock, compress_due_, has_work);
    if (polls && !is_busy) changed_.wait_for(lock, kRoomInterval, has_work);
    if (stop_) return;
    const JobPhase phase = phase_;
    lock.unlock();

    Result<void> done;
    if (phase == JobPhase::kWriting) {
      done = WriteBuffer(&mark);
    } else if (phase == JobPhase::kCleaning) {
      done = RemoveSegments(mark).and_then([this] { return KeepPace(); });
    } else {
      done = Tend();
    }
    if (done && !reserve_->made())
      done = reserve_->Restore(tree_->FreeBytes(), tree_->disk_bytes());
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
  if (!outcome) return std::unexpected(outcome.error());
  index_lacks_room_ = *outcome != Tree::BatchOutcome::kDone;
  indexed_ = true;
  options_.wake();
  return {};
}

// The sweep waits while all loose pages are in use, or while it has no room.
Result<size_t> Checkpointer::SweepSome() {
  auto swept = tree_->SweepPages(*options_.files_in_use);
  sweep_waits_ = swept == 0U;
  may_be_sparse_ = may_be_sparse_ || !sweep_waits_;
  return swept;
}

bool Checkpointer::WantsShrink() {
  if (tree_->IsShrinking()) return true;
  const auto now = Clock::now();
  if (!may_be_sparse_ || now < next_look_) return false;
  next_look_ = now + kLookInterval;
  const bool is_full = reserve_->full();
  // A full node on the same disk may wait for this room.
  const bool is_tight = is_full || !IsRoomy(options_.directory);
  if (copy_failed_ && now < *copy_failed_ + (is_tight ? kFullShrinkRetry : kShrinkRetry)) {
    return false;
  }
  may_be_sparse_ = is_tight;  // the room for a copy may come later
  return tree_->ShouldShrink(options_.least_shrink_bytes / (is_tight ? 8 : 1), is_full);
}

Result<bool> Checkpointer::ShrinkSome() {
  const auto step = tree_->ShrinkSome();
  if (!step) return std::unexpected(step.error());
  if (*step == Tree::ShrinkStep::kFailed) copy_failed_ = Clock::now();
  if (*step != Tree::ShrinkStep::kNeedsRemap) return *step == Tree::ShrinkStep::kLags;
  if (auto done = WaitForRemap(); !done) return std::unexpected(done.error());
  tree_->EndShrinking();
  ++shrinks_;
  return false;
}

Result<void> Checkpointer::CompressSome() {
  constexpr int kPassesInRestTime = 6;
  if (Clock::now() < compress_due_) return {};
  const auto goes_on =
      reserve_->full() ? false : tree_->CompressRested(options_.rest_time, &compress_from_);
  if (goes_on == false)
    compress_due_ = Clock::now() + Clock::duration(options_.rest_time) / kPassesInRestTime;
  return goes_on.transform([](bool) {});
}

void Checkpointer::AddProgress(double share) {
  progress_ = progress_ + share;
  if (is_late_) options_.wake();
}

Result<void> Checkpointer::Tend() {
  if (auto done = CompressSome(); !done) return done;
  if (tree_->HasLoosePages() && !(sweep_waits_ && tree_->IsShrinking())) {
    const auto swept = SweepSome();
    if (swept != 0U) return swept.transform([](size_t) {});
  }
  if (!tree_->IsIndexed() && reserve_->made()) {
    if (auto done = IndexSome(); !done) return done;
  }
  return WantsShrink() ? ShrinkSome().transform([](bool) {}) : Result<void>();
}

Result<void> Checkpointer::KeepPace() {
  sweep_waits_ = false;
  may_be_sparse_ = true;
  for (size_t left = std::exchange(written_pages_, 0); left > 0 && !sweep_waits_;) {
    const auto swept = SweepSome();
    if (!swept) return std::unexpected(swept.error());
    left -= std::min(left, *swept);
  }
  if (auto done = CompressSome(); !done) return done;
  Result<bool> lags = WantsShrink();
  while (lags == true) lags = ShrinkSome();
  return lags.transform([](bool) {});
}

Result<void> Checkpointer::WritePages(const CheckpointJob& job) {
  std::vector<Tree::NewPage> pages;
  for (const auto& [position, changes] : *job.pages) {
    for (const PageChanges::Page& page : changes.pages) pages.push_back({position, &page});
  }
  written_pages_ = pages.size();
  share_of_row_ =
      (1 - kShareOfDueJournal) / static_cast<double>(pages.size() + job.buffer->size() + 1);
  for (std::span<const Tree::NewPage> left(pages); !left.empty();) {
    uint64_t bytes = 0;
    size_t count = 0;
    while (count < left.size() && count < options_.batch_records && bytes < kBatchBytes) {
      bytes += left[count++].page->AboutBytes();
    }
    auto done = WriteOne([&] {
      return tree_->WritePages(left.first(count), job.next_page, job.rest_time,
                               options_.before_commit);
    });
    if (!done) return done;
    left = left.subspan(count);
    AddProgress(static_cast<double>(count) * share_of_row_);
  }
  return {};
}

Result<void> Checkpointer::WriteBuffer(LogMark* mark) {
  std::unique_lock<std::mutex> lock(mutex_);
  CheckpointJob job = std::exchange(job_, {});
  lock.unlock();
  job.retired.reset();
  *mark = job.syncer != nullptr ? job.mark : LogMark{0, 0};
  // The tree must never be ahead of the log. After a power loss it would show only some of the
  // writes that the log lost.
  if (job.syncer != nullptr) {
    if (auto done = job.syncer->WaitSynced(job.last_sequence); !done) return done;
  }
  if (auto done = WritePages(job); !done) return done;
  if (auto done = WriteAll(job); !done) return done;
  if (job.spare.has_value()) {
    if (auto done = MakeSpare(*job.spare, job.mark); !done) return done;
  }
  progress_ = 1;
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
    if (segment.error().code != ErrorCode::kFull) return std::unexpected(segment.error());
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
    const size_t most = RecordsInBatch(options_, *reserve_);
    while (count < left.size() && count < most && bytes < kBatchBytes) {
      ObjectBuffer::LookAhead(left, count);
      bytes += left[count++]->image.view().size();
    }
    const bool last = count == left.size();
    const Tree::Batch batch{.entries = left.first(count),
                            .leaves = &job.leaves,
                            .mark = last ? std::optional(job.mark) : std::nullopt,
                            .swept_flushes = job.swept_flushes,
                            .is_late = &is_late_,
                            .pages = job.pages,
                            .rest_time = job.rest_time};
    left = left.subspan(count);
    while (last && tree_->HasDueJournal()) {
      double share = 0;
      auto done = WriteOne([&] { return tree_->ApplySomeDue(options_.before_commit, &share); });
      if (!done) return done;
      AddProgress(share * kShareOfDueJournal);
    }
    auto done = WriteOne([&] { return tree_->WriteBatch(batch, options_.before_commit); });
    if (!done) return done;
    AddProgress(static_cast<double>(count) * share_of_row_);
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
    if (!outcome) return std::unexpected(outcome.error());
    Result<void> done;
    switch (*outcome) {
      case Tree::BatchOutcome::kDone: return {};
      case Tree::BatchOutcome::kMapFull: done = WaitForRemap(); break;
      case Tree::BatchOutcome::kDiskFull: done = WaitForRoom(); break;
    }
    if (!done) return done;
  }
}

Result<void> Checkpointer::WaitForRemap() {
  std::unique_lock<std::mutex> lock(mutex_);
  wants_remap_ = true;
  changed_.notify_all();
  lock.unlock();
  options_.wake();
  lock.lock();
  changed_.wait(lock, [this] { return !wants_remap_ || stop_; });
  if (stop_) return Stopped();
  return {};
}

// Gives up a copy of the tree first, and then the reserve.
bool Checkpointer::GiveUpSomeRoom() {
  if (tree_->IsShrinking()) {
    tree_->GiveUpShrinking();
    copy_failed_ = Clock::now();
    return true;
  }
  if (reserve_->full()) return false;
  reserve_->GiveUp();
  return true;
}

Result<void> Checkpointer::WaitForRoom() {
  if (GiveUpSomeRoom()) return {};
  std::unique_lock<std::mutex> lock(mutex_);
  changed_.wait_for(lock, kRoomInterval, [this] { return stop_; });
  if (stop_) return Stopped();
  return {};
}

Result<void> Checkpointer::RemoveSegments(const LogMark& mark) {
  std::unique_lock<std::mutex> lock(mutex_);
  std::shared_ptr<const void> memory = std::move(retired_);
  lock.unlock();
  memory.reset();
  auto names = options_.files->List(options_.directory);
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    const auto number = SegmentNumber(name);
    if (!number.has_value() || *number >= mark.segment) continue;
    if (auto done = options_.files->Remove(options_.directory + "/" + name); !done) return done;
  }
  return {};
}

}  // namespace cartwheel
