#include "storage/lmdb/tree/tree_compression.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "base/coding.h"
#include "base/compression.h"
#include "storage/collection/paged_record.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// With fewer bytes, the gain seldom covers the outline and zstd's own head.
constexpr size_t kLeastCompressedBytes = 256;

struct CompressionRoom {
  Compressor compressor;
  std::string object;
  std::string stored;
};

CompressionRoom& OwnCompressionRoom() {
  thread_local CompressionRoom room;
  return room;
}

// Of 64 random bytes about 57 differ, and of Base64 about 40. This test spares zstd the work of
// finding that out.
bool LooksRandom(std::string_view bytes) {
  constexpr size_t kSamples = 64;
  constexpr size_t kLeastDifferent = 50;
  std::array<bool, 256> seen = {};
  size_t different = 0;
  for (size_t i = 0; i < kSamples; ++i) {
    bool& was_seen = seen[static_cast<uint8_t>(bytes[i * bytes.size() / kSamples])];
    different += was_seen ? 0 : 1;
    was_seen = true;
  }
  return different >= kLeastDifferent;
}

bool MayGain(std::string_view bytes) {
  return bytes.size() >= kLeastCompressedBytes && bytes.size() <= kMostCompressedBytes &&
         !LooksRandom(bytes);
}

// LMDB gives whole pages to a value that needs more than about half of one.
size_t RoomInTree(size_t bytes) {
  constexpr size_t kPage = 4096;
  constexpr size_t kPageHead = 16;
  constexpr size_t kMostInLeaf = 2000;
  return bytes <= kMostInLeaf ? bytes : (bytes + kPageHead + kPage - 1) / kPage * kPage;
}

// Each read pays for the expansion, so a small gain is none.
std::string_view Shorter(std::string_view plain, std::string_view compressed) {
  return RoomInTree(compressed.size()) <= RoomInTree(plain.size()) / 8 * 7 ? compressed : plain;
}

int64_t SecondOf(uint64_t hybrid_time) { return static_cast<int64_t>(hybrid_time >> 16) / 1000; }

std::string TimesOf(const Object& object, const RecordView& record, std::string_view image) {
  std::string times;
  PutVarint(&times, record.has_value ? static_cast<uint64_t>(SecondOf(object.LatestTime())) : 0);
  size_t needed = times.size();
  const DueTimes due = DueOf(image);
  for (const DueKind kind : kDueKinds) {
    PutVarint(&times, due[kind] == kNotDue ? 0 : static_cast<uint64_t>(due[kind] / kDueStepMs));
    if (due[kind] != kNotDue) needed = times.size();
  }
  times.resize(needed);
  return times;
}

}  // namespace

bool MayCompressRecord(std::string_view image) {
  return MayGain(image) && !HasOutline(image) && !IsPaged(image) && !IsCompressed(image);
}

std::string_view CompressRecord(std::string_view image) {
  if (!MayCompressRecord(image)) return image;
  // A new checksum would hide damage.
  const auto record = ReadIntact(image);
  Object object;
  if (!record || !DecodeIntactObject(record->object, &object)) return image;
  const std::string outline = object.elements ? "" : OutlineOf(object);
  const auto shared =
      static_cast<size_t>(std::ranges::mismatch(outline, record->object).in1 - outline.begin());
  const std::string times = object.elements ? TimesOf(object, *record, image) : "";

  CompressionRoom& room = OwnCompressionRoom();
  room.object.clear();
  PutVarint(&room.object, image.size());
  PutVarint(&room.object, shared + times.size());
  room.object.append(times).append(room.compressor.Compress(record->object.substr(shared)));
  room.stored.clear();
  AppendRecordOfBytes(*record, kRecordIsCompressed, outline, room.object, &room.stored);
  return Shorter(image, room.stored);
}

std::string_view CompressPage(std::string_view page) {
  if (Compressor::IsFrame(page) || !MayGain(page)) return page;
  return Shorter(page, OwnCompressionRoom().compressor.Compress(page));
}

bool ExpandRecord(std::string_view stored, std::string* image) {
  const auto record = ReadIntact(stored);
  if (!record) return false;
  Reader in(record->object);
  const uint64_t plain_bytes = in.Varint();
  uint64_t shared = in.Varint();
  if (!HasOutline(stored)) in.Raw(std::exchange(shared, 0));  // its times
  if (!in.ok() || plain_bytes > kMostCompressedBytes || shared > record->outline.size()) {
    return false;
  }
  CompressionRoom& room = OwnCompressionRoom();
  if (!room.compressor.Expand(in.rest(), plain_bytes, &room.object)) return false;
  image->clear();
  BeginRecord(*record, 0, image);
  image->append(record->outline.substr(0, shared)).append(room.object);
  EndRecord(0, image->size(), record->version_hash, image);
  return image->size() == plain_bytes;
}

std::string_view WithOutline(std::string_view stored, std::string* room) {
  const bool needs_room = IsCompressed(stored) && !HasOutline(stored);
  return needs_room && ExpandRecord(stored, room) ? *room : stored;
}

ReplacedRecord::ReplacedRecord(std::string_view stored, std::string* room) {
  const auto record =
      IsCompressed(stored) && !HasOutline(stored) ? ReadIntact(stored) : std::nullopt;
  if (record) {
    Reader in(record->object);
    in.Varint();
    times_ = in.Bytes();
  }
  if (times_.empty()) outlined_ = WithOutline(stored, room);
}

DueTimes ReplacedRecord::due() const {
  if (times_.empty()) return DueOf(outlined_);
  DueTimes due;
  Reader in(times_);
  in.Varint();
  for (const DueKind kind : kDueKinds) {
    const uint64_t step = in.done() ? 0 : in.Varint();
    if (step != 0) due[kind] = static_cast<int64_t>(step * kDueStepMs);
  }
  return due;
}

int64_t ReplacedRecord::written_s() const {
  if (!times_.empty()) return static_cast<int64_t>(Reader(times_).Varint());
  if (IsPaged(outlined_)) return SecondOf(PagedHeadOf(outlined_).value_or(PagedHead()).latest);
  const auto record = ReadOutline(outlined_);
  Object object;
  const bool has_value = record && record->has_value && DecodeOutline(record->outline, &object);
  return has_value ? SecondOf(object.LatestTime()) : 0;
}

bool ExpandPage(std::string_view stored, std::string* page) {
  return Compressor::IsFrame(stored) &&
         OwnCompressionRoom().compressor.Expand(stored, kMostCompressedBytes, page);
}

}  // namespace cartwheel
