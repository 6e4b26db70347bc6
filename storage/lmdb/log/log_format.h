// The log's format on the disk. The writer (log.h) and the reader (log_replay.h) share it.
//
//   segment := header record* zero*          file name: log-<number, 10 digits>
//   header  := magic:fixed64 number:fixed64 salt:fixed64 checksum:fixed64
//   record  := checksum:fixed64 length:fixed32 sequence:fixed64 synced:fixed64 position:18 bytes
//              image:length bytes
//
// The header's checksum is XXH3 over the bytes before it. The header is synced before the first
// record is written. A record's checksum is XXH3 over the rest of its head, seeded with XXH3 of its
// image. That hash is seeded with the salt, so a client's bytes never pass for a record.
//
// Sequences are consecutive, also across segments. `synced` is the highest sequence that was known
// to be on the disk when the record was written. A record without an image is a drop. A record at
// slot kPartSlot, which has no keys, holds a part of a large image (large_writes.h). One at
// kChangeSlot holds a change of a collection, or a renewal of a string (logged_changes.h).
//
// The records between one at kGroupBegin and one at kGroupEnd are a *group*. These two have no
// image, so a release without groups skips them as broken parts. No record of a group says that the
// group's beginning is synced.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/position.h"

namespace cartwheel {

// The magic is "CTWHLOG" and this digit. Every format begins so.
inline constexpr unsigned kLogFormat = 1;
inline constexpr size_t kSegmentHeaderBytes = 32;
inline constexpr uint16_t kPartSlot = UINT16_MAX;
inline constexpr uint16_t kChangeSlot = UINT16_MAX - 1;
inline constexpr Position kGroupBegin{kPartSlot, 0, 1};
inline constexpr Position kGroupEnd{kPartSlot, 0, 2};
inline constexpr size_t kLogHeadBytes = 8 + 4 + 8 + 8 + kPositionBytes;

struct LogRecord {
  uint64_t sequence = 0;
  uint64_t synced = 0;
  Position position;
  std::string_view image;  // empty: a drop

  size_t bytes() const { return kLogHeadBytes + image.size(); }
};

struct SegmentHeader {
  uint64_t number = 0;
  uint64_t salt = 0;
};

std::string SegmentName(uint64_t number);
std::optional<uint64_t> SegmentNumber(std::string_view name);  // nothing: not a segment's name

std::string EncodeSegmentHeader(const SegmentHeader& header);
std::optional<SegmentHeader> DecodeSegmentHeader(std::string_view segment);
// The format that the magic names, or 0 if there is no magic.
unsigned SegmentFormat(std::string_view segment);
// Whether the header is a valid one of kLogFormat, except for the digit in its magic.
bool HasDamagedFormat(std::string_view segment);

void AppendLogHead(const LogRecord& record, uint64_t salt, std::string* out);
// The sequence that a record at the offset would have. Its head must fit in the segment.
uint64_t LogSequenceAt(std::string_view segment, size_t offset);
// The record at the offset, when there is a whole and valid one.
std::optional<LogRecord> LogRecordAt(std::string_view segment, size_t offset, uint64_t salt);

}  // namespace cartwheel
