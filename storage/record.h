// Record: the stored image of one key, in every engine. The fixed head can be read without decoding
// the object. Grammar:
//   record := version:byte(5) version_hash:fixed64 checksum:fixed32 flags:byte
//             [mark:fixed64 when flags & 1] db:varint key:bytes
//             [outline:bytes sums:bytes when flags & 4] object
// version_hash is VersionHash of (position, object). checksum is the low half of XXH3 over all that
// follows it, seeded with version_hash. flags & 2: some sibling is a value, or an element is there
// (the key counts in DBSIZE).
//
// A record with large strings has an outline: the object once more, without their bytes. Its
// checksum ends before the object, and `sums` has a fixed32 for each piece of the object. So sweeps
// and listings read a few bytes of it, and the scrub reads one piece at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "storage/object.h"
#include "storage/position.h"

namespace cartwheel {

// Raise this with every change of a record's bytes, including the object's. The engine refuses a
// directory of another version (storage/lmdb/tree/tree.cc). A new flag needs only a feature level.
inline constexpr uint8_t kRecordVersion = 5;
// Flags of a record.
inline constexpr size_t kRecordFlagsAt = 13;
inline constexpr uint8_t kRecordHasMark = 1;
inline constexpr uint8_t kRecordHasValue = 2;
inline constexpr uint8_t kRecordHasOutline = 4;
inline constexpr uint8_t kRecordIsPaged = 8;        // storage/collection/paged_record.h
inline constexpr uint8_t kRecordIsCompressed = 16;  // storage/lmdb/tree/tree_compression.h
// A key's strings count as large from this total size on.
inline constexpr size_t kLargeObjectBytes = 64 << 10;

struct RecordView {
  uint64_t version_hash = 0;
  // The mark: the birth under which this node may continue counting here, 0 for none. It is local,
  // and never replicated.
  uint64_t mark = 0;
  bool has_value = false;
  uint32_t db = 0;
  std::string_view key;
  std::string_view object;   // for DecodeObject
  std::string_view outline;  // for DecodeOutline; the object itself in most records
  std::string_view sums;

  // Without those of its form.
  uint8_t flags() const {
    return (mark != 0 ? kRecordHasMark : 0) | (has_value ? kRecordHasValue : 0);
  }
  // 0 if the record has no outline of its own.
  size_t CountPieces() const { return sums.size() / sizeof(uint32_t); }
  std::string_view Piece(size_t index) const;
  // The index of the piece with this byte of the object.
  size_t PieceOf(const char* byte) const;
  bool IsPieceIntact(size_t index) const;
};

// Appends a record. `version_hash` is VersionHash of the position and the object. A caller that has
// the object's bytes passes them as `encoded`.
void AppendRecord(uint64_t version_hash, uint32_t db, std::string_view key, const Object& object,
                  uint64_t mark, std::string* image, std::string_view encoded = {});
std::string EncodeRecord(const Position& position, uint32_t db, std::string_view key,
                         const Object& object, uint64_t mark);
// The same in two steps, between which the caller appends the object. `form` is 0,
// kRecordHasOutline or kRecordIsPaged.
void BeginRecord(const RecordView& head, uint8_t form, std::string* image);
// The record starts at `begin`, and its checksum covers it up to `end`.
void EndRecord(size_t begin, size_t end, uint64_t version_hash, std::string* image);

// A record of any bytes, as one piece. It has an outline unless `outline` is empty.
void AppendRecordOfBytes(const RecordView& head, uint8_t form, std::string_view outline,
                         std::string_view object, std::string* image);

// Encodes the object without its strings. Several values get stand-ins (storage/conflict.h).
std::string OutlineOf(const Object& object);
// Whether the object's record has an outline and pieces.
bool NeedsPieces(const Object& object);

// A large record that is built one piece at a time. Its head and outline are always valid.
class RecordDraft {
 public:
  // A record that is complete.
  explicit RecordDraft(Bytes image) : image_(std::move(image)) {}
  // For an object that NeedsPieces.
  RecordDraft(uint64_t version_hash, uint32_t db, std::string_view key, const Object& object,
              uint64_t mark);

  const Bytes& image() const { return image_; }
  bool done() const { return next_piece_ == record_.CountPieces(); }
  // Fills at least this many more bytes, or the rest.
  void Fill(size_t bytes);
  // Fills the image up to the end of this part of it.
  void FillThrough(std::string_view part);
  const Bytes& Finish() {
    Fill(image_.size());
    return image_;
  }

 private:
  char* Writable(std::string_view part) const { return room_ + (part.data() - room_); }

  Bytes image_;
  char* room_ = nullptr;  // of image_
  RecordView record_;
  Rope object_;
  size_t next_piece_ = 0;
};

// Reads the head and finds the parts. Returns kCorrupt if any is missing. Does not check the
// checksum.
Result<RecordView> ParseRecord(std::string_view image);

// These three look only at the flags.
bool HasOutline(std::string_view image);
inline bool IsPaged(std::string_view image) {
  return image.size() > kRecordFlagsAt && (image[kRecordFlagsAt] & kRecordIsPaged) != 0;
}
inline bool IsCompressed(std::string_view image) {
  return image.size() > kRecordFlagsAt && (image[kRecordFlagsAt] & kRecordIsCompressed) != 0;
}
// The length that a compressed record claims to have when it is expanded.
size_t PlainBytesOf(std::string_view compressed);
// Returns the record if it is intact apart from its pieces. The caller may use `outline`, but not
// `object`.
std::optional<RecordView> ReadOutline(std::string_view image);
// True when all checksums hold.
bool RecordIntact(std::string_view image);
// The record when all its checksums hold.
std::optional<RecordView> ReadIntact(std::string_view image);

}  // namespace cartwheel
