#include "cluster/backup/record_dump.h"

#include <algorithm>
#include <utility>

#include "cluster/api/search.h"
#include "commands/siblings/stored_value.h"
#include "storage/conflict.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

constexpr uint64_t kDumpedRecordWork = 700;
constexpr uint64_t kSnapshotTakeWork = 1000;
constexpr size_t kMostSliceBytes = 512 << 10;

// Whether the object can be written in one go, without a page from the disk.
bool IsWrittenAtOnce(const Object& object) {
  constexpr size_t kMostBytes = 16 << 10;
  // A filter's dump also has the blocks that are not stored.
  if (object.elements && object.elements->Count(ElementKind::kBloom) != 0) return false;
  return ByteSize(object) <= kMostBytes && !(object.elements && object.elements->file() != nullptr);
}

}  // namespace

RecordDump::RecordDump(NodeContext* context, RdbFamily family, const Now& now)
    : context_(context), wall_ms_(now.wall_ms), writer_(&context->options.programs, family) {
  state_.flushed_before = context->state->flushed_before;
  state_.imports = context->state->imports;
}

Result<RecordDump::Slice> RecordDump::Next() {
  spent_ = kBackupSliceWork;
  if (sent_bytes_ == unsent_.size()) {
    if (auto worked = Work(); !worked) return std::unexpected(worked.error());
    unsent_ = writer_.TakeBytes();
    sent_bytes_ = 0;
  }
  // One element may be far larger than a slice.
  Slice slice{unsent_.substr(sent_bytes_, kMostSliceBytes)};
  sent_bytes_ += slice.bytes.size();
  slice.keys = static_cast<uint32_t>(writer_.keys() - std::exchange(told_keys_, writer_.keys()));
  slice.work = static_cast<uint32_t>(std::min<uint64_t>(spent_, kBackupSliceWork));
  slice.is_last = is_done_ && sent_bytes_ == unsent_.size();
  return slice;
}

Result<void> RecordDump::Work() {
  for (spent_ = 0; spent_ < kBackupSliceWork && !is_done_;) {
    if (large_) {
      large_->Resume();
      if (!large_->done()) {
        spent_ = kBackupSliceWork;
        break;
      }
      if (!large_->is_whole()) return Error(ErrorCode::kDamaged, "a page of a key was damaged");
      large_.reset();
      records_.pop_front();
    } else if (records_.empty()) {
      const auto progress = Take(&records_);
      if (!progress) return std::unexpected(progress.error());
      is_done_ = *progress == Snapshot::Progress::kDone;
      const bool waits = *progress == Snapshot::Progress::kWaitsForDisk;
      spent_ += waits ? kBackupSliceWork : kSnapshotTakeWork + records_.size() * kDumpedRecordWork;
      // A run of tombstones takes time, too.
      if (records_.empty() && !is_done_) spent_ += 4 * kSnapshotTakeWork;
    } else if (IsWrittenAtOnce(records_.front().object) && !NeedsResolver(records_.front())) {
      WriteFirst([this](uint64_t work) { spent_ += work; });
      records_.pop_front();
    } else {
      WriteFirstInSlices();
    }
  }
  return {};
}

bool RecordDump::NeedsResolver(const Snapshot::Record& record) const {
  return record.object.siblings.size() > 1 &&
         FindResolver(context_->state->resolvers, record.key) != nullptr &&
         IsInConflict(record.object, ViewOf(record.key.db));
}

// On the fiber.
std::optional<std::string> RecordDump::Resolve(const Snapshot::Record& record) {
  const View view = ViewOf(record.key.db);
  Object united = record.object;
  UniteSiblings(&united, view);
  std::optional<std::string> value =
      ResolveCopy(context_->options.programs, record.key, std::move(united), view,
                  large_->MakeMeter(kBackupSliceWork));
  has_unresolved_ = has_unresolved_ || !value;
  return value;
}

void RecordDump::WriteFirst(SpendWork spend) {
  const bool resolves = large_ && NeedsResolver(records_.front());
  const std::optional<std::string> resolved = resolves ? Resolve(records_.front()) : std::nullopt;
  if (!WriteBefore(&records_.front(), large_.has_value(), spend)) return;
  auto& [key, object] = records_.front();
  const View view = ViewOf(key.db);
  if (key.db < kSelectableDatabases) writer_.WriteKey(key, &object, view, spend, resolved);
  if (key.db == kLibrariesDb && key.bytes == kLibrariesKey)
    writer_.WriteLibraries(&object, view, spend);
  if (key.db == kLibrariesDb && key.bytes == kIndexesKey)
    writer_.WriteIndexes(&object, view, spend);
}

void RecordDump::WriteFirstInSlices() {
  large_.emplace(context_->slicing(), [this] {
    WriteFirst([this, slices = &*large_](uint64_t work) {
      spent_ += work;
      if (spent_ < kBackupSliceWork) return;
      slices->Unpin();
      slices->Pause();
    });
  });
}

}  // namespace cartwheel
