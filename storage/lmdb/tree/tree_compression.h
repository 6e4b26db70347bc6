// The compressed forms of the tree's records and pages (docs/internals/checkpoints.md). They never
// leave the engine. Any thread; each has zstd's working memory of its own.
//
// A compressed record is a record (storage/record.h) with the flag kRecordIsCompressed, checksums
// of its own, and this in the place of the object:
//
//   compressed := plain_bytes:varint shared:varint [times] zstd
//   times      := written_s:varint { due_step:varint }*
//
// `plain_bytes` is the length of the plain record. A string gets an outline, so scans need not
// expand it. Its object begins with the first `shared` bytes of that outline. The zstd frame has
// the rest. A collection has no outline. Its `shared` is the length of `times`, or 0 if the row has
// none. Those are its last write, and each kind of due time up to the last that it has (0: none).
//
// A compressed page is one zstd frame. Its key stays that of the plain page, so a copy of the tree
// may change its form. The checksum in that key tells the forms apart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/due.h"

namespace cartwheel {

// Larger records and pages stay plain. So one expansion is short, also of damaged bytes.
inline constexpr size_t kMostCompressedBytes = (64 << 10) - 1;

// These return the bytes to store: the given ones, unless compression saves room. Another view
// lasts until this thread's next call of one of them.
std::string_view CompressRecord(std::string_view image);
std::string_view CompressPage(std::string_view page);

// Returns false if the compressed record is damaged.
bool ExpandRecord(std::string_view stored, std::string* image);
// The record in a form whose outline can be read: as it is, or expanded into `room`.
std::string_view WithOutline(std::string_view stored, std::string* room);
// Returns false unless the bytes are a zstd frame. A plain page may look like one.
bool ExpandPage(std::string_view stored, std::string* page);

// What a checkpoint needs of a stored record that it replaces. It expands the record only if that
// has neither an outline nor its times.
class ReplacedRecord {
 public:
  // `stored` may be empty.
  ReplacedRecord(std::string_view stored, std::string* room);

  DueTimes due() const;
  // The wall time of its last write. 0 if it is damaged or holds no value.
  int64_t written_s() const;

 private:
  std::string_view times_;
  std::string_view outlined_;  // if it has no times
};

// A quick test. If it fails, CompressRecord returns the image itself.
bool MayCompressRecord(std::string_view image);

}  // namespace cartwheel
