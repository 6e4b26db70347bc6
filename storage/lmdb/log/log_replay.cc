#include "storage/lmdb/log/log_replay.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

namespace cartwheel {
namespace {

// A log never holds this many records. The bound saves checksums over random bytes.
constexpr uint64_t kFarthestSequence = 1ULL << 32;

bool IsZero(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == std::string_view::npos;
}

class Replay {
 public:
  Replay(FileSystem* files, std::string directory, const LogMark& mark, bool recover,
         const LogVisitor& visit)
      : files_(files),
        directory_(std::move(directory)),
        mark_(mark),
        recover_(recover),
        visit_(visit),
        expected_(mark.sequence + 1) {}

  // Only reads.
  Result<ReplayReport> Run();
  // After Run: leaves only the replayed records, and syncs them.
  Result<void> CutAndSync();

 private:
  // A place in the log: an index into numbers_ and an offset in that segment.
  struct Place {
    size_t index = 0;
    size_t offset = 0;
  };

  // The records of a group whose end has not come yet.
  struct Group {
    Place begin;
    uint64_t sequence = 0;  // of its beginning
    std::vector<LogRecord> records = {};
    std::deque<Bytes> segments = {};  // earlier ones, into which the records may point
  };

  Result<void> ListSegments();
  Result<void> Load(size_t index);
  Result<void> FindSalt();
  Result<void> ReadSegment();
  // Takes the record at place_.
  Result<void> Take(const LogRecord& record);
  Result<void> Visit(const LogRecord& record);
  Result<void> VisitGroup();
  // Decides about a bad record (or a hole) at place_: moves place_ on, or ends the log there.
  Result<void> HandleBad();
  Result<void> LookBehind(bool* proven, std::optional<Place>* next);
  Result<void> RemoveUnneeded();

  std::string PathOf(size_t index) const { return directory_ + "/" + SegmentName(numbers_[index]); }
  std::string Describe(const Place& place) const {
    return PathOf(place.index) + " at offset " + std::to_string(place.offset);
  }
  bool MayFollow(std::string_view segment, size_t offset) const;

  FileSystem* const files_;
  const std::string directory_;
  const LogMark mark_;
  const bool recover_;
  const LogVisitor& visit_;

  std::vector<std::string> checkpointed_;  // the segments below the mark
  std::vector<uint64_t> numbers_;
  std::vector<bool> holds_records_;
  bool salt_known_ = false;
  uint64_t expected_;  // the next record's sequence
  Place place_;
  size_t loaded_ = SIZE_MAX;  // the segment in bytes_
  Bytes bytes_;
  std::optional<Place> cut_;
  std::optional<Group> group_;
  ReplayReport report_;
};

Result<ReplayReport> Replay::Run() {
  if (auto done = ListSegments(); !done) return std::unexpected(done.error());
  if (auto done = FindSalt(); !done) return std::unexpected(done.error());
  while (place_.index < numbers_.size() && !cut_.has_value()) {
    if (auto done = ReadSegment(); !done) return std::unexpected(done.error());
  }
  // Nothing has left the node that depends on an unfinished group.
  if (group_) {
    if (cut_) report_.cut = Describe(group_->begin);
    cut_ = group_->begin;
    expected_ = group_->sequence;
  }
  report_.last_sequence = expected_ - 1;
  return std::move(report_);
}

Result<void> Replay::ListSegments() {
  auto names = files_->List(directory_);
  if (!names) return std::unexpected(names.error());
  report_.last_segment = mark_.segment;
  for (const std::string& name : *names) {
    const auto number = SegmentNumber(name);
    if (!number.has_value()) continue;
    report_.last_segment = std::max(report_.last_segment, *number);
    if (*number < mark_.segment) {
      checkpointed_.push_back(name);
    } else {
      numbers_.push_back(*number);
    }
  }
  std::sort(numbers_.begin(), numbers_.end());
  holds_records_.resize(numbers_.size());
  return {};
}

Result<void> Replay::Load(size_t index) {
  if (loaded_ == index) return {};
  if (group_) group_->segments.push_back(std::move(bytes_));
  bytes_ = Bytes();
  auto file = files_->Open(PathOf(index), OpenMode::kExisting);
  if (!file) return std::unexpected(file.error());
  auto bytes = (*file)->Map();
  if (!bytes) return std::unexpected(bytes.error());
  bytes_ = std::move(*bytes);
  loaded_ = index;
  return {};
}

// All segments of a log have one salt, so that a damaged header does not cost its records.
Result<void> Replay::FindSalt() {
  for (size_t index = 0; index < numbers_.size() && !salt_known_; ++index) {
    if (auto done = Load(index); !done) return done;
    if (const auto header = DecodeSegmentHeader(bytes_); header.has_value()) {
      report_.salt = header->salt;
      salt_known_ = true;
    }
  }
  return {};
}

// Reads from place_ to the end of its segment, or to the first bad record.
Result<void> Replay::ReadSegment() {
  if (auto done = Load(place_.index); !done) return done;
  if (place_.offset == 0) {
    const std::string_view rest =
        std::string_view(bytes_).substr(std::min(bytes_.size(), kSegmentHeaderBytes));
    if (!DecodeSegmentHeader(bytes_).has_value() && !IsZero(rest)) {
      // The header was synced before any record was written, so this is no crash.
      if (!recover_) return Error(ErrorCode::kCorrupt, Describe(place_) + ": damaged header");
      report_.damaged.push_back(Describe(place_));
    }
    place_.offset = kSegmentHeaderBytes;
  }
  while (place_.offset < bytes_.size()) {
    const auto record = LogRecordAt(bytes_, place_.offset, report_.salt);
    if (!record.has_value() || record->sequence != expected_) {
      if (!record.has_value() && IsZero(std::string_view(bytes_).substr(place_.offset))) break;
      return HandleBad();
    }
    if (auto done = Take(*record); !done) return done;
    ++expected_;
    place_.offset += record->bytes();
  }
  place_ = Place{place_.index + 1, 0};
  return {};
}

Result<void> Replay::Take(const LogRecord& record) {
  // A release without groups may have gone on behind an unfinished one.
  const bool ends = record.position == kGroupEnd || record.position == kGroupBegin ||
                    (group_ && record.synced >= group_->sequence);
  if (ends) {
    if (auto done = VisitGroup(); !done) return done;
  }
  if (record.position == kGroupBegin) group_ = Group{place_, record.sequence};
  if (!group_) holds_records_[place_.index] = true;
  if (record.position == kGroupBegin || record.position == kGroupEnd) return {};
  if (!group_) return Visit(record);
  group_->records.push_back(record);
  return {};
}

Result<void> Replay::Visit(const LogRecord& record) {
  ++report_.replayed;
  return visit_(record);
}

Result<void> Replay::VisitGroup() {
  const std::optional<Group> group = std::exchange(group_, std::nullopt);
  if (!group) return {};
  for (size_t index = group->begin.index; index <= place_.index; ++index) {
    holds_records_[index] = true;
  }
  for (const LogRecord& record : group->records) {
    if (auto done = Visit(record); !done) return done;
  }
  return {};
}

Result<void> Replay::HandleBad() {
  const Place bad = place_;
  bool proven = false;
  std::optional<Place> next;
  if (auto done = LookBehind(&proven, &next); !done) return done;
  if (!proven) {
    cut_ = bad;
    report_.cut = Describe(bad);
    return {};
  }
  if (!recover_) {
    return Error(ErrorCode::kCorrupt, Describe(bad) + ": damaged record " +
                                          std::to_string(expected_) +
                                          ", which had been synced (see --recover)");
  }
  report_.damaged.push_back(Describe(bad));
  if (auto done = VisitGroup(); !done) return done;
  place_ = *next;
  if (auto done = Load(place_.index); !done) return done;
  expected_ = LogRecordAt(bytes_, place_.offset, report_.salt)->sequence;
  return {};
}

// True if a valid record of a later sequence starts at the offset. This runs for every byte of a
// segment, so a cheap test comes before the checksum.
bool Replay::MayFollow(std::string_view segment, size_t offset) const {
  if (segment.size() - offset < kLogHeadBytes) return false;
  const uint64_t sequence = LogSequenceAt(segment, offset);
  if (sequence <= expected_ || sequence - expected_ > kFarthestSequence) return false;
  return LogRecordAt(segment, offset, report_.salt).has_value();
}

// Searches all bytes behind place_. Sets `proven` if a valid record says that the expected one was
// synced. Sets `next` to the first record with which the replay could continue.
Result<void> Replay::LookBehind(bool* proven, std::optional<Place>* next) {
  Place at = place_;
  while (at.index < numbers_.size() && !*proven) {
    if (auto done = Load(at.index); !done) return done;
    while (at.offset < bytes_.size()) {
      if (!MayFollow(bytes_, at.offset)) {
        ++at.offset;
        continue;
      }
      const auto record = LogRecordAt(bytes_, at.offset, report_.salt);
      if (!next->has_value()) *next = at;
      if (record->synced >= expected_) {
        *proven = true;
        return {};
      }
      at.offset += record->bytes();
    }
    at = Place{at.index + 1, kSegmentHeaderBytes};
  }
  return {};
}

Result<void> Replay::RemoveUnneeded() {
  for (const std::string& name : checkpointed_) {
    if (auto done = files_->Remove(directory_ + "/" + name); !done) return done;
  }
  // Remove the last first. After a crash between two removals, the next start decides the same.
  for (size_t index = numbers_.size(); index-- > 0;) {
    if (holds_records_[index]) continue;
    if (auto done = files_->Remove(PathOf(index)); !done) return done;
  }
  return files_->SyncDirectory(directory_);
}

Result<void> Replay::CutAndSync() {
  // Segments behind a cut were never read: they hold nothing and go, too.
  if (auto done = RemoveUnneeded(); !done) return done;
  for (size_t index = 0; index < numbers_.size(); ++index) {
    if (!holds_records_[index]) continue;
    auto file = files_->Open(PathOf(index), OpenMode::kExisting);
    if (!file) return std::unexpected(file.error());
    if (cut_.has_value() && cut_->index == index) {
      if (auto done = (*file)->Truncate(cut_->offset); !done) return done;
    }
    // The node serves replayed records at once, so they must not be lost afterwards.
    if (auto done = (*file)->Sync(); !done) return done;
  }
  return {};
}

}  // namespace

Result<ReplayReport> ReplayLog(FileSystem* files, const std::string& directory, const LogMark& mark,
                               bool recover, const LogVisitor& visit) {
  Replay replay(files, directory, mark, recover, visit);
  auto report = replay.Run();
  if (!report) return report;
  if (auto done = replay.CutAndSync(); !done) return std::unexpected(done.error());
  return report;
}

Result<void> SyncLog(FileSystem* files, const std::string& directory) {
  const auto names = files->List(directory);
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    if (!SegmentNumber(name)) continue;
    const auto file = files->Open(directory + "/" + name, OpenMode::kExisting);
    if (!file) return std::unexpected(file.error());
    if (auto done = (*file)->Sync(); !done) return done;
  }
  return {};
}

Result<ReplayReport> ReadLog(FileSystem* files, const std::string& directory, const LogMark& mark,
                             bool recover, const LogVisitor& visit) {
  return Replay(files, directory, mark, recover, visit).Run();
}

}  // namespace cartwheel
