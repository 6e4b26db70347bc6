// LmdbEngine, at its checkpoints: it begins them, serves their thread, and holds the writers while
// one is late (docs/internals/checkpoints.md).
#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

// On a full disk, a checkpoint begins this soon after a write.
constexpr std::chrono::milliseconds kFullCheckpointDelay{1000};
// On a disk that is full or not roomy, deletions must not keep their room for longer than this.
constexpr std::chrono::minutes kTightCheckpointDelay{1};
// How often a start or stop looks at a checkpoint that it waits for.
constexpr std::chrono::milliseconds kProgressLook{50};

double ShareOf(uint64_t part, uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace

uint64_t BufferBytesOf(const LmdbOptions& options) {
  return options.buffer_bytes * (IsRoomy(options.dir) ? options.buffer_growth : 1);
}

CheckpointBounds LmdbEngine::BoundsNow() const {
  constexpr uint64_t kMachinePerBuffer = 20;
  const uint64_t segments = IsRoomy(options_.dir) ? options_.segment_growth : 1;
  const uint64_t memory_bytes = max_cache_bytes_ != 0 ? CacheLimits::MostOfBuffer(max_cache_bytes_)
                                                      : options_.machine_bytes / kMachinePerBuffer;
  return GrownBounds({BufferBytesOf(options_), segments * options_.segment_bytes},
                     {rewritten_bytes_, FreeDiskBytes(options_.dir), memory_bytes});
}

CacheLimits LmdbEngine::LimitsOf(const CheckpointBounds& bounds) const {
  const CacheLimits unbounded{.buffer_bytes = bounds.buffer_bytes,
                              .large_bytes = kMostLargeImageBytes,
                              .recent_bytes = options_.recent_bytes,
                              .open_bytes = options_.open_bytes};
  return unbounded.Within(max_cache_bytes_);
}

void LmdbEngine::RenewBounds() {
  bounds_ = BoundsNow();
  limits_ = LimitsOf(bounds_);
  bounds_due_ = options_.now() + std::chrono::seconds(1);
}

void LmdbEngine::BoundCaches(uint64_t max_bytes) {
  if (std::exchange(max_cache_bytes_, max_bytes) == max_bytes) return;
  RenewBounds();
  has_new_bound_ = true;
}

void LmdbEngine::CheckpointWithin(Clock::duration time) {
  checkpoint_due_ = std::min(checkpoint_due_, options_.now() + time);
}

// A large buffer must be saved while the disk still has room for it.
[[gnu::noinline]] void LmdbEngine::LookAtDisk() {
  RenewBounds();
  if (Full() || !IsRoomy(options_.dir)) CheckpointWithin(kTightCheckpointDelay);
}

// A full disk takes only deletions, and they make room only once they are in the tree. So they age
// the buffer. Until one comes, its values wait: they may be deleted, and might not fit.
[[gnu::noinline]] void LmdbEngine::AgeOnFullDisk() { CheckpointWithin(kFullCheckpointDelay); }

Result<void> LmdbEngine::MoveCheckpoint() {
  if (auto done = ServeCheckpointer(); !done) return done;
  if (checkpoints_now()) return {};
  if (HasNews() && options_.now() >= bounds_due_) LookAtDisk();
  // If the disk refuses, the segment stays used up, and a checkpoint begins.
  if (log_->IsUsedUp() && MayExtendLog()) (void)log_->Extend();
  const auto all_written = [this] { return written_ == log_->last_sequence(); };
  if (!rolled_ && (all_written() ? WantsFreeze() : large_->empty() && log_->BatchFitsSpare())) {
    if (auto done = RollLog(); !done) return done;
  }
  if (rolled_ && all_written() && large_->empty())
    StartCheckpoint(*std::exchange(rolled_, std::nullopt), true);
  return {};
}

// Writes that repeat their keys fill the log long before the buffer. A longer log then saves
// checkpoints of the same keys.
bool LmdbEngine::MayExtendLog() const {
  return !Full() && log_->segment_offset() < bounds_.log_bytes && IsRoomy(options_.dir);
}

bool LmdbEngine::WantsFreeze() const {
  // All parts of an image must lie behind the same checkpoint.
  if (!HasNews() || !large_->empty()) return false;
  // Leave an eighth of the buffer for the turn that reaches the bound.
  const uint64_t held = UnsavedBytes() + layers_.active().large_bytes();
  const bool is_filled = held >= limits_.buffer_bytes - limits_.buffer_bytes / 8;
  return (is_filled && Clock::now() >= rests_until_) || log_->IsUsedUp() ||
         options_.now() >= checkpoint_due_;
}

// On a full disk the old segment may have had no room for the batch. The new one then begins with
// records that the checkpoint also holds. A replay may repeat them.
Result<void> LmdbEngine::RollLog() {
  const std::shared_ptr<File> before = log_->file();
  const bool was_written = written_ == log_->last_sequence();
  written_ = log_->logged_sequence();
  if (auto done = log_->Roll(); !done) return done;
  // Roll may have truncated the old segment. That must be durable before the new segment is.
  // Otherwise no sync may follow, and the syncer's open file would keep its room from the spare.
  if (!was_written) syncer_->Written(written_, before);
  large_->SegmentEnded();
  rolled_ = LogMark{written_, log_->segment()};
  return written_ == log_->last_sequence() ? Result<void>() : WriteLog();
}

CheckpointJob LmdbEngine::Freeze(const LogMark& mark) {
  CheckpointJob job;
  job.retired = layers_.Freeze();
  RenewBounds();
  layers_.page_cache()->set_takes_additions(IsRoomy(options_.dir));
  job.buffer = layers_.frozen();
  // After a bound has fallen, the buffers shrink in steps, so that writers go on meanwhile.
  next_room_ = {
      std::max(limits_.buffer_bytes, (job.buffer->held() - job.buffer->large_bytes()) / 4),
      limits_.large_bytes, std::max(bounds_.log_bytes, 2 * options_.segment_bytes)};
  job.mark = mark;
  job.leaves = {std::exchange(recounted_, {}), layers_.leaves()->FineSlots()};
  job.swept_flushes = frozen_flushes_ = swept_flushes_;
  job.pages = &layers_.frozen_pages();
  job.next_page = layers_.next_page();
  return job;
}

void LmdbEngine::StartCheckpoint(const LogMark& mark, bool with_spare) {
  CheckpointJob job = Freeze(mark);
  job.syncer = syncer_.get();
  job.last_sequence = frozen_last_ = log_->last_sequence();
  if (with_spare) job.spare = log_->PlanSpare();
  if (!closed_ && IsRoomy(options_.dir)) job.rest_time = options_.rest_time;
  checkpointer_->Start(std::move(job));
}

// Bounds the buffers: writes come no faster than the checkpoint makes room for them.
WriteHold LmdbEngine::JudgeHold() {
  // On a full disk the checkpoint stands still, and only tombstones and drops come.
  if ((!checkpoints_now() && large_->empty()) || Full()) return WriteHold::kNone;
  // Writes that wait for the log are commands in flight. A bound on the caches leaves them out.
  const uint64_t most_large =
      (checkpoints_now() ? next_room_.large_bytes : limits_.large_bytes) + large_->WaitingBytes();
  // A checkpoint begins only between large writes, so these must not overlap for ever.
  if (!checkpoints_now()) {
    const bool is_full = layers_.active().held() >= limits_.buffer_bytes + most_large;
    return is_full ? WriteHold::kPeers : WriteHold::kNone;
  }
  double used =
      std::max(ShareOf(UnsavedBytes(), next_room_.buffer_bytes),
               ShareOf(log_->segment_offset() - large_->logged_bytes(), next_room_.log_bytes));
  const double large =
      ShareOf(layers_.active().large_bytes(), std::min(kMostLargeImageBytes, most_large));
  if (large >= 1) used = std::max(used, 1.0);
  const double done = checkpointer_->progress();
  checkpointer_->set_late(IsCheckpointLate(done, used));
  return HoldDuringCheckpoint(done, used);
}

// Does two things for the checkpoint thread: changes the map, and starts the clean-up once reads
// see the frozen buffer in the tree. Between turns only.
Result<void> LmdbEngine::ServeCheckpointer() {
  const bool remaps = checkpointer_->wants_remap();
  if (!checkpoints_now() && !remaps) return {};
  tree_->EndTurn();
  if (remaps) {
    if (auto done = tree_->Remap(); !done) return done;
    checkpointer_->Remapped();
  }
  switch (checkpointer_->phase()) {
    case Checkpointer::JobPhase::kWritten:
      checkpointed_ = frozen_last_;
      rewritten_bytes_ = tree_->RewrittenBytes();
      RenewBounds();
      if (auto spare = checkpointer_->TakeSpare(); spare.has_value()) {
        log_->SetSpare(std::move(*spare));
      }
      // Memory has room for two buffers, so this one stays until the next is frozen. A buffer that
      // outgrew its bound, at a start or on a full disk, does not stay.
      checkpointer_->CleanUp(layers_.Settle(layers_.frozen()->held() <= limits_.buffer_bytes));
      cleaning_ = true;
      break;
    case Checkpointer::JobPhase::kIdle: cleaning_ = false; break;
    case Checkpointer::JobPhase::kWriting:
    case Checkpointer::JobPhase::kCleaning: break;
  }
  return {};
}

// Only a start and a stop wait like this.
Result<bool> LmdbEngine::FinishCheckpoint(Clock::duration patience) {
  auto moved = Clock::now();
  double progress = 0;
  checkpointer_->set_late(true);
  while (checkpoints_now()) {
    if (auto done = Failure(); !done) return std::unexpected(done.error());
    if (auto done = ServeCheckpointer(); !done) return std::unexpected(done.error());
    const auto phase = checkpointer_->phase();
    if (std::exchange(progress, checkpointer_->progress()) != progress) moved = Clock::now();
    if (reserve_->full() && Clock::now() - moved >= patience) return false;
    if (phase != Checkpointer::JobPhase::kIdle && phase != Checkpointer::JobPhase::kWritten) {
      checkpointer_->WaitForChange(phase, kProgressLook);
    }
  }
  return true;
}

}  // namespace cartwheel
