// Log: the writing side of the write-ahead log, a row of preallocated segments (log_format.h). It
// has no threads, and never syncs by itself once it is open. The owner syncs file(), and tells the
// log which sequence is synced. So the simulator can drive it, too. Dynamo, section 6.1, made
// crash-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "storage/file.h"
#include "storage/lmdb/log/log_format.h"
#include "storage/lmdb/log/log_replay.h"

namespace cartwheel {

// The data that is needed to make a segment. A helper thread may make it.
struct SegmentPlan {
  FileSystem* files = nullptr;
  std::string directory;
  uint64_t number = 0;
  uint64_t salt = 0;
  uint64_t bytes = 0;
};

struct Segment {
  uint64_t number = 0;
  uint64_t bytes = 0;  // reserved on the disk
  std::shared_ptr<File> file;
};

// Makes the file, reserves its room, writes the header and syncs. After kFull no file is left.
Result<Segment> MakeSegment(const SegmentPlan& plan);

struct LogOptions {
  FileSystem* files = nullptr;
  std::string directory;
  uint64_t segment_bytes = 32 << 20;
  uint64_t salt = 0;  // random; used when the directory has no log yet
  bool recover = false;
  // Called when the disk is full, to make room. The log then tries once more.
  std::function<void()> make_room = [] {};
};

class Log {
 public:
  // Replays the records behind the mark, and begins a new segment. Without room for that the log is
  // full(), and begins the segment later.
  static Result<std::unique_ptr<Log>> Open(LogOptions options, const LogMark& mark,
                                           const LogVisitor& visit);
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  const ReplayReport& report() const { return report_; }

  // Adds a record to the batch, and returns its sequence, one above the last. An empty image is a
  // drop.
  uint64_t Append(const Position& position, std::string_view image);
  // A replay takes the records from here to the next Write together, or not at all.
  void BeginGroup() {
    if (!std::exchange(is_in_group_, true)) Append(kGroupBegin, {});
  }
  // Writes the batch: one write(2), unless images are large. Without room the batch waits for the
  // next call. After any other failure the log is unusable.
  Result<void> Write();
  // The last call found little room, or none.
  bool full() const { return full_; }
  // Notes that the sequence is synced. Later records will say so.
  void NoteSynced(uint64_t sequence);

  // Whether the active segment has taken the bytes that it was made for.
  bool IsUsedUp() const { return offset_ >= extended_from_ + options_.segment_bytes; }
  // Reserves room for another segment_bytes in the active segment. False if the disk refuses.
  bool Extend();
  // Continues in the spare segment, which must exist. The pending batch goes there, too.
  Result<void> Roll();
  bool has_spare() const { return spare_.file != nullptr; }
  // Whether the batch found no room in the active segment, but fits in the spare.
  bool BatchFitsSpare() const;
  SegmentPlan PlanSpare() const;
  void SetSpare(Segment segment) { spare_ = std::move(segment); }

  uint64_t last_sequence() const { return last_sequence_; }
  uint64_t written_sequence() const { return written_; }  // at the last Write that had room
  // The last record that is not in the batch.
  uint64_t logged_sequence() const { return logged_; }
  // The last record that a replay takes if the disk has the log up to that sequence.
  uint64_t LastWhole(uint64_t sequence) const {
    return sequence > divided_after_ && sequence < divided_until_ ? divided_after_ : sequence;
  }
  uint64_t segment() const { return active_.number; }
  uint64_t segment_offset() const { return offset_; }
  const std::shared_ptr<File>& file() const { return active_.file; }
  uint64_t bytes_written() const { return bytes_written_; }
  uint64_t allocated_bytes() const { return active_.bytes + spare_.bytes; }

 private:
  Log(LogOptions options, ReplayReport report);

  // Writes the batch, and the image behind it. If it returns false, neither is in the log.
  bool WriteOut(std::string_view image);
  void EndGroup();
  Result<void> TryToWrite(std::string_view image);
  Result<void> Reserve(uint64_t bytes);  // room in the active segment
  uint64_t Slack() const;
  Result<void> BeginSegment();
  SegmentPlan PlanFor(uint64_t number) const;

  const LogOptions options_;
  const ReplayReport report_;
  uint64_t salt_;
  Segment active_;
  Segment spare_;
  uint64_t offset_ = kSegmentHeaderBytes;
  uint64_t extended_from_ = 0;  // the offset at the active segment's last Extend
  uint64_t last_sequence_;
  uint64_t written_;
  uint64_t logged_;
  uint64_t synced_;
  uint64_t bytes_written_ = 0;
  std::string batch_;  // of whole records
  bool is_in_group_ = false;
  // Between these, Roll may have divided a group. A sync can end nowhere else within one.
  uint64_t divided_after_ = 0;
  uint64_t divided_until_ = 0;
  bool full_ = false;
  Result<void> state_;  // the first failure
};

}  // namespace cartwheel
