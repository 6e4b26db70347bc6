#include "storage/record.h"

#include <algorithm>
#include <cstring>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/conflict.h"

namespace cartwheel {
namespace {

constexpr size_t kChecksumAt = 1 + 8;
constexpr size_t kHeadBytes = kRecordFlagsAt;
constexpr size_t kPieceBytes = 1 << 20;
constexpr uint8_t kKnownFlags =
    kRecordHasMark | kRecordHasValue | kRecordHasOutline | kRecordIsPaged | kRecordIsCompressed;

uint32_t ChecksumOf(std::string_view bytes, uint64_t seed) {
  return static_cast<uint32_t>(Hash64(bytes, seed));
}

void PutChecksum(std::string_view bytes, uint64_t seed, char* out) {
  const uint32_t checksum = ChecksumOf(bytes, seed);
  std::memcpy(out, &checksum, sizeof(checksum));
}

size_t StringBytes(const Object& object) {
  size_t bytes = 0;
  for (const Sibling& sibling : object.siblings) bytes += sibling.bytes.size();
  return bytes;
}

}  // namespace

std::string OutlineOf(const Object& object) {
  Object outline = WithoutBytes(object);
  for (size_t i = 0; i < object.siblings.size(); ++i) {
    if (object.siblings[i].IsCounted()) outline.siblings[i] = object.siblings[i];
  }
  AddStandIns(object, &outline);
  std::string bytes;
  EncodeObject(outline, &bytes);
  return bytes;
}

// The last piece takes all that is left.
std::string_view RecordView::Piece(size_t index) const {
  const size_t begin = std::min(index * kPieceBytes, object.size());
  return object.substr(begin, index + 1 < CountPieces() ? kPieceBytes : object.size());
}

size_t RecordView::PieceOf(const char* byte) const {
  return std::min(static_cast<size_t>(byte - object.data()) / kPieceBytes, CountPieces() - 1);
}

bool RecordView::IsPieceIntact(size_t index) const {
  return ChecksumOf(Piece(index), version_hash) ==
         GetFixed32(sums.data() + index * sizeof(uint32_t));
}

void AppendRecord(uint64_t version_hash, uint32_t db, std::string_view key, const Object& object,
                  uint64_t mark, std::string* image, std::string_view encoded) {
  if (NeedsPieces(object)) {
    image->append(RecordDraft(version_hash, db, key, object, mark).Finish().view());
    return;
  }
  const size_t begin = image->size();
  BeginRecord({version_hash, mark, HoldsValue(object), db, key, {}, {}, {}}, 0, image);
  if (encoded.empty()) {
    EncodeObject(object, image);
  } else {
    image->append(encoded);
  }
  EndRecord(begin, image->size(), version_hash, image);
}

void AppendRecordOfBytes(const RecordView& head, uint8_t form, std::string_view outline,
                         std::string_view object, std::string* image) {
  const size_t begin = image->size();
  BeginRecord(head, outline.empty() ? form : form | kRecordHasOutline, image);
  if (!outline.empty()) {
    PutBytes(image, outline);
    PutVarint(image, sizeof(uint32_t));
    PutFixed32(image, ChecksumOf(object, head.version_hash));
  }
  image->append(object);
  EndRecord(begin, image->size() - (outline.empty() ? 0 : object.size()), head.version_hash, image);
}

bool NeedsPieces(const Object& object) {
  return !object.elements && StringBytes(object) >= kLargeObjectBytes;
}

RecordDraft::RecordDraft(uint64_t version_hash, uint32_t db, std::string_view key,
                         const Object& object, uint64_t mark) {
  std::string head;
  BeginRecord({version_hash, mark, HoldsValue(object), db, key, {}, {}, {}}, kRecordHasOutline,
              &head);
  PutBytes(&head, OutlineOf(object));
  const size_t pieces = (StringBytes(object) + kPieceBytes - 1) / kPieceBytes;
  PutBytes(&head, std::string(pieces * sizeof(uint32_t), '\0'));
  EndRecord(0, head.size(), version_hash, &head);
  EncodeObject(object, &object_);
  image_ = Bytes::Unfilled(head.size() + object_.size(), &room_);
  head.copy(room_, head.size());
  record_ = *ParseRecord(image_);
}

void RecordDraft::Fill(size_t bytes) {
  if (done()) return;
  for (size_t filled = 0; filled < bytes && !done(); filled += kPieceBytes, ++next_piece_) {
    const std::string_view piece = record_.Piece(next_piece_);
    object_.CopyTo(next_piece_ * kPieceBytes, piece.size(), Writable(piece));
    PutChecksum(piece, record_.version_hash,
                Writable(record_.sums) + next_piece_ * sizeof(uint32_t));
  }
  PutChecksum({image_.data() + kHeadBytes, record_.object.data()}, record_.version_hash,
              room_ + kChecksumAt);
  if (done()) object_.Clear();
}

void RecordDraft::FillThrough(std::string_view part) {
  while (!done() && record_.Piece(next_piece_).data() < part.data() + part.size()) Fill(1);
}

[[gnu::flatten, gnu::noinline]] void BeginRecord(const RecordView& head, uint8_t form,
                                                 std::string* image) {
  Writer out(image);
  out.Byte(kRecordVersion);
  out.Fixed64(head.version_hash);
  out.Fixed32(0);
  out.Byte(head.flags() | form);
  if (head.mark != 0) out.Fixed64(head.mark);
  out.Varint(head.db);
  out.Bytes(head.key);
}

void EndRecord(size_t begin, size_t end, uint64_t version_hash, std::string* image) {
  char* const record = image->data() + begin;
  PutChecksum({record + kHeadBytes, image->data() + end}, version_hash, record + kChecksumAt);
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

size_t PlainBytesOf(std::string_view compressed) {
  const auto record = ParseRecord(compressed);
  return record ? std::min<uint64_t>(Reader(record->object).Varint(), kLargeObjectBytes) : 0;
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
