// LargeWrites: writes images of many MiB to the log in parts, one a turn. So other writes need not
// wait for a whole image. A large write counts as not stored until its last part is in the log,
// even if later writes are stored. For that, its sequence is above all that other writes get before
// it is done. If a crash cuts it short, the position stays as it was.
//
//   part := position:18 bytes size:fixed64 offset:fixed64 bytes
//
// A part is the image of a log record at kPartPosition.
//
// The loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/lmdb/log/log.h"
#include "storage/position.h"
#include "storage/record.h"

namespace cartwheel {

class LargeWrites {
 public:
  // Sequences count from the log's last one at the start.
  LargeWrites(uint64_t last_log_sequence, size_t part_bytes)
      : part_bytes_(part_bytes), steps_{{last_log_sequence, 0}} {}

  bool empty() const { return waiting_.empty(); }
  // The sequence of the next large write.
  uint64_t NextSequence() const { return (given_ + 1) * kStep; }
  void Add(const Position& position, RecordDraft&& draft);
  // The unfinished draft that contains these bytes, or nullptr.
  RecordDraft* DraftOf(std::string_view part) const;
  // In the log a change must follow the image that it changes (logged_changes.h). If that image
  // still waits, the change waits with it, and gets its sequence.
  std::optional<uint64_t> HoldChange(const Position& position, std::string_view change);
  // Another image has replaced the position's. Its write is in the log's batch, or is added next.
  void Replaced(const Position& position);
  // Fills a part of the next draft. If the draft is complete, appends its next part instead.
  // Returns the bytes appended.
  size_t AppendPart(Log* log);
  // Bytes of the images that are not yet whole in the log.
  uint64_t WaitingBytes() const;
  // Bytes of parts in the log's present segment.
  uint64_t logged_bytes() const { return logged_bytes_; }
  void SegmentEnded() { logged_bytes_ = 0; }

  // The sequence that a record of the log stands for; 0 for those of earlier runs.
  uint64_t SequenceOf(uint64_t log_sequence) const;
  // The highest sequence given so far, if the log's last record is `log_sequence`.
  uint64_t Applied(uint64_t log_sequence) const {
    return empty() ? SequenceOf(log_sequence) : given_ * kStep;
  }

 private:
  // No run writes this many small images between two large ones.
  static constexpr uint64_t kStep = uint64_t{1} << 40;

  struct Waiting {
    Position position;
    std::unique_ptr<RecordDraft> draft;  // nullptr: it was replaced
    uint64_t offset;
    uint64_t sequence;
    std::vector<std::string> changes = {};  // they follow its last part
    bool done = false;                      // the image or its replacement is in the log
  };
  // From the record `log_sequence` on, sequences continue from `sequence`.
  struct Step {
    uint64_t log_sequence;
    uint64_t sequence;
  };
  void FinishDone(uint64_t log_sequence);

  const size_t part_bytes_;
  std::deque<Waiting> waiting_;  // in order
  std::vector<Step> steps_;
  uint64_t given_ = 0;  // large writes so far
  uint64_t logged_bytes_ = 0;
  std::string part_;
};

inline constexpr Position kPartPosition{kPartSlot, 0, 0};

// Puts parts together again when the log is replayed.
class LargeImageReader {
 public:
  struct Whole {
    Position position;
    std::string_view image;  // until the next call
  };
  // Returns the image that this part completes, if any. A part that does not follow the last one
  // begins a new image, or is the rest of a damaged one.
  std::optional<Whole> Add(std::string_view part);

 private:
  Position position_;
  std::string image_;
};

}  // namespace cartwheel
