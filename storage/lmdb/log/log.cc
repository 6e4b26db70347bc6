#include "storage/lmdb/log/log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// An image of at least this size is written directly, without a copy into the batch.
constexpr size_t kWrittenAloneBytes = 64 << 10;
// A batch that grows past this does not wait for the end of the turn.
constexpr size_t kMaxBatchBytes = 4 << 20;
// A segment grows by this much when a turn's batch does not fit.
constexpr uint64_t kGrowBytes = 4 << 20;
// The last 1/kSlackPart of a segment is for writes that were accepted before the log knew that the
// disk is full.
constexpr uint64_t kSlackPart = 32;

}  // namespace

Result<Segment> MakeSegment(const SegmentPlan& plan) {
  const std::string path = plan.directory + "/" + SegmentName(plan.number);
  auto file = plan.files->Open(path, OpenMode::kCreate);
  if (!file) return std::unexpected(file.error());
  if (auto done = (*file)->Allocate(plan.bytes); !done) {
    // The file may have got a part of its room, which other files need now.
    if (done.error().code == ErrorCode::kFull) (void)plan.files->Remove(path);
    return std::unexpected(done.error());
  }
  const std::string header = EncodeSegmentHeader({plan.number, plan.salt});
  if (auto done = (*file)->Write(0, header); !done) return std::unexpected(done.error());
  if (auto done = (*file)->Sync(); !done) return std::unexpected(done.error());
  if (auto done = plan.files->SyncDirectory(plan.directory); !done) {
    return std::unexpected(done.error());
  }
  return Segment{plan.number, plan.bytes, std::move(*file)};
}

Result<std::unique_ptr<Log>> Log::Open(LogOptions options, const LogMark& mark,
                                       const LogVisitor& visit) {
  auto report = ReplayLog(options.files, options.directory, mark, options.recover, visit);
  if (!report) return std::unexpected(report.error());
  std::unique_ptr<Log> log(new Log(std::move(options), std::move(*report)));
  log->active_.number = log->report_.last_segment + 1;
  const auto begun = log->BeginSegment();
  log->full_ = !begun && begun.error().code == ErrorCode::kFull;
  if (!begun && !log->full_) return std::unexpected(begun.error());
  return log;
}

Result<void> Log::BeginSegment() {
  const SegmentPlan plan = PlanFor(active_.number);
  auto segment = MakeSegment(plan);
  if (!segment && segment.error().code == ErrorCode::kFull) {
    options_.make_room();
    segment = MakeSegment(plan);
  }
  if (!segment) return std::unexpected(segment.error());
  active_ = std::move(*segment);
  return {};
}

Log::Log(LogOptions options, ReplayReport report)
    : options_(std::move(options)),
      report_(std::move(report)),
      salt_(report_.salt != 0 ? report_.salt : options_.salt),
      last_sequence_(report_.last_sequence),
      written_(report_.last_sequence),
      logged_(report_.last_sequence),
      synced_(report_.last_sequence) {}

uint64_t Log::Append(const Position& position, std::string_view image) {
  const LogRecord record{last_sequence_ + 1, synced_, position, image};
  AppendLogHead(record, salt_, &batch_);
  if (full_ || image.size() < kWrittenAloneBytes || !WriteOut(image)) {
    batch_.append(image);
    if (batch_.size() > kMaxBatchBytes && !full_) WriteOut({});
  }
  ++last_sequence_;
  if (batch_.empty()) logged_ = last_sequence_;
  return last_sequence_;
}

void Log::EndGroup() {
  if (std::exchange(is_in_group_, false)) Append(kGroupEnd, {});
}

Result<void> Log::Write() {
  EndGroup();
  if ((batch_.empty() && !full_) || WriteOut({})) logged_ = written_ = last_sequence_;
  return state_;
}

[[gnu::noinline]] bool Log::WriteOut(std::string_view image) {
  if (!state_) return false;
  const uint64_t bytes = batch_.size() + image.size();
  full_ = false;
  if (auto done = TryToWrite(image); !done) {
    full_ = done.error().code == ErrorCode::kFull;
    if (!full_) state_ = std::move(done);
    return false;
  }
  offset_ += bytes;
  bytes_written_ += bytes;
  batch_.clear();
  if (batch_.capacity() > 2 * kMaxBatchBytes) batch_.shrink_to_fit();
  return true;
}

// The image goes first. If it finds no room, its head does not reach the log either.
Result<void> Log::TryToWrite(std::string_view image) {
  const uint64_t image_at = offset_ + batch_.size();
  if (auto done = Reserve(image_at + image.size()); !done) return done;
  if (!image.empty()) {
    if (auto done = active_.file->Write(image_at, image); !done) return done;
  }
  return active_.file->Write(offset_, batch_);
}

Result<void> Log::Reserve(uint64_t bytes) {
  if (active_.file == nullptr) {
    if (auto done = BeginSegment(); !done) return done;
  }
  if (bytes + Slack() <= active_.bytes) return {};
  const uint64_t wanted = bytes + kGrowBytes;
  auto done = active_.file->Allocate(wanted);
  if (!done && done.error().code == ErrorCode::kFull) {
    options_.make_room();
    done = active_.file->Allocate(wanted);
  }
  if (done) {
    active_.bytes = wanted;
  } else if (done.error().code == ErrorCode::kFull) {
    full_ = true;
    if (bytes <= active_.bytes) return {};
  }
  return done;
}

void Log::NoteSynced(uint64_t sequence) { synced_ = std::max(synced_, sequence); }

bool Log::Extend() {
  const uint64_t wanted = std::max(active_.bytes, offset_ + options_.segment_bytes + Slack());
  if (!active_.file->Allocate(wanted)) return false;
  active_.bytes = wanted;
  extended_from_ = offset_;
  return true;
}

// A write that found no room may have left bytes behind the last record. A replay must not meet
// them.
Result<void> Log::Roll() {
  CHECK(has_spare());
  EndGroup();
  if (!batch_.empty()) {
    divided_after_ = written_;
    divided_until_ = last_sequence_;
    if (auto done = active_.file->Truncate(offset_); !done) return done;
  }
  active_ = std::exchange(spare_, {});
  offset_ = kSegmentHeaderBytes;
  extended_from_ = 0;
  full_ = false;
  return {};
}

bool Log::BatchFitsSpare() const {
  return full_ && active_.file != nullptr && has_spare() &&
         kSegmentHeaderBytes + batch_.size() + Slack() <= spare_.bytes;
}

uint64_t Log::Slack() const { return options_.segment_bytes / kSlackPart; }

SegmentPlan Log::PlanSpare() const { return PlanFor(active_.number + 1); }

SegmentPlan Log::PlanFor(uint64_t number) const {
  const uint64_t bytes = options_.segment_bytes + Slack();
  return {options_.files, options_.directory, number, salt_, bytes};
}

}  // namespace cartwheel
