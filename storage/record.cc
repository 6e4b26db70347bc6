#include "storage/record.h"

#include <algorithm>
#include <cstring>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

constexpr size_t kChecksumAt = 1 + 8;
constexpr size_t kHeadBytes = kChecksumAt + 4;
constexpr size_t kPieceBytes = 1 << 20;
constexpr uint8_t kKnownFlags = kRecordHasMark | kRecordHasValue | kRecordHasOutline;

uint32_t ChecksumOf(std::string_view bytes, uint64_t seed) {
  return static_cast<uint32_t>(Hash64(bytes, seed));
}

size_t StringBytes(const Object& object) {
  size_t bytes = 0;
  for (const Sibling& sibling : object.siblings) bytes += sibling.bytes.size();
  return bytes;
}

std::string OutlineOf(const Object& object) {
  Object outline = WithoutBytes(object);
  for (size_t i = 0; i < object.siblings.size(); ++i) {
    if (object.siblings[i].counter) outline.siblings[i] = object.siblings[i];
  }
  std::string bytes;
  EncodeObject(outline, &bytes);
  return bytes;
}

// Appends outline, sums and object. Returns where the object begins.
size_t AppendInPieces(const Object& object, uint64_t version_hash, std::string* image) {
  PutBytes(image, OutlineOf(object));
  const size_t pieces = (StringBytes(object) + kPieceBytes - 1) / kPieceBytes;
  const std::string room(pieces * sizeof(uint32_t), '\0');
  PutBytes(image, room);
  const size_t object_at = image->size();
  EncodeObject(object, image);
  RecordView record;
  record.object = std::string_view(*image).substr(object_at);
  record.sums = room;
  for (size_t i = 0; i < pieces; ++i) {
    const uint32_t sum = ChecksumOf(record.Piece(i), version_hash);
    std::memcpy(image->data() + object_at - room.size() + i * sizeof(sum), &sum, sizeof(sum));
  }
  return object_at;
}

}  // namespace

// The last piece takes all that is left.
std::string_view RecordView::Piece(size_t index) const {
  const size_t begin = std::min(index * kPieceBytes, object.size());
  return object.substr(begin, index + 1 < CountPieces() ? kPieceBytes : object.size());
}

bool RecordView::IsPieceIntact(size_t index) const {
  return ChecksumOf(Piece(index), version_hash) ==
         GetFixed32(sums.data() + index * sizeof(uint32_t));
}

void AppendRecord(uint64_t version_hash, uint32_t db, std::string_view key, const Object& object,
                  uint64_t mark, std::string* image) {
  const bool is_large = !object.elements && StringBytes(object) >= kLargeObjectBytes;
  const size_t begin = image->size();
  BeginRecord({version_hash, mark, HoldsValue(object), db, key, {}, {}, {}}, is_large, image);
  if (!is_large) EncodeObject(object, image);
  const size_t end = is_large ? AppendInPieces(object, version_hash, image) : image->size();
  EndRecord(begin, end, version_hash, image);
}

void BeginRecord(const RecordView& head, bool has_outline, std::string* image) {
  Writer out(image);
  out.Byte(kRecordVersion);
  out.Fixed64(head.version_hash);
  out.Fixed32(0);
  out.Byte(head.flags() | (has_outline ? kRecordHasOutline : 0));
  if (head.mark != 0) out.Fixed64(head.mark);
  out.Varint(head.db);
  out.Bytes(head.key);
}

void EndRecord(size_t begin, size_t end, uint64_t version_hash, std::string* image) {
  const uint32_t checksum =
      ChecksumOf(std::string_view(image->data(), end).substr(begin + kHeadBytes), version_hash);
  std::memcpy(image->data() + begin + kChecksumAt, &checksum, sizeof(checksum));
}

std::string EncodeRecord(const Position& position, uint32_t db, std::string_view key,
                         const Object& object, uint64_t mark) {
  std::string image;
  AppendRecord(VersionHash(position, object), db, key, object, mark, &image);
  return image;
}

Result<RecordView> ParseRecord(std::string_view image) {
  Reader reader(image);
  RecordView view;
  const uint8_t version = reader.Byte();
  view.version_hash = reader.Fixed64();
  reader.Fixed32();
  const uint8_t flags = reader.Byte();
  if ((flags & kRecordHasMark) != 0) view.mark = reader.Fixed64();
  view.has_value = (flags & kRecordHasValue) != 0;
  const uint64_t db = reader.Varint();
  view.db = static_cast<uint32_t>(db);
  view.key = reader.Bytes();
  view.outline = reader.rest();
  if ((flags & kRecordHasOutline) != 0) {
    view.outline = reader.Bytes();
    view.sums = reader.Bytes();
  }
  view.object = reader.rest();
  if (!reader.ok() || version != kRecordVersion || (flags & ~kKnownFlags) != 0 || db > UINT32_MAX) {
    return Error(ErrorCode::kCorrupt, "malformed record");
  }
  return view;
}

bool HasOutline(std::string_view image) {
  return image.size() > kHeadBytes && (image[kHeadBytes] & kRecordHasOutline) != 0;
}

std::optional<RecordView> ReadOutline(std::string_view image) {
  const auto record = ParseRecord(image);
  if (!record) return std::nullopt;
  const uint32_t checksum = GetFixed32(image.data() + kChecksumAt);
  if (record->CountPieces() > 0) image.remove_suffix(record->object.size());
  if (checksum != ChecksumOf(image.substr(kHeadBytes), record->version_hash)) return std::nullopt;
  return *record;
}

std::optional<RecordView> ReadIntact(std::string_view image) {
  auto record = ReadOutline(image);
  for (size_t i = 0; record && i < record->CountPieces(); ++i) {
    if (!record->IsPieceIntact(i)) return std::nullopt;
  }
  return record;
}

bool RecordIntact(std::string_view image) { return ReadIntact(image).has_value(); }

}  // namespace cartwheel
