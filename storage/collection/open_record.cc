#include "storage/collection/open_record.h"

#include <utility>

#include "base/allocated.h"
#include "base/coding.h"
#include "storage/record.h"

namespace cartwheel {

std::string OpenRecord::Encode() const {
  std::string image;
  AppendRecord(version_hash, db, key, object, mark, &image);
  return image;
}

size_t OpenRecord::Allocated() const {
  // The context and the siblings are few, so their rough size is enough.
  const size_t head = ByteSize(object) - object.elements->ByteSize() - sizeof(Object);
  return AllocatedBy(key) + head + object.elements->Allocated();
}

std::optional<OpenRecord> DecodeOpenRecord(std::string_view image) {
  const auto record = ParseRecord(image);
  Object object;
  if (!record || !DecodeIntactObject(record->object, &object) || !object.elements) {
    return std::nullopt;
  }
  return OpenRecord{record->version_hash, record->mark, record->db, std::string(record->key),
                    std::move(object)};
}

bool EncodeChange(const OpenRecord& old, const OpenRecord& next, size_t most, std::string* out) {
  PutFixed64(out, old.version_hash);
  PutFixed64(out, next.version_hash);
  PutFixed64(out, next.mark);
  PutWithoutElements(next.object, out);
  return next.object.elements->EncodeChanges(*old.object.elements, most, out);
}

[[gnu::flatten]] void EncodeChange(const Object& object, const Edited& edited, std::string* out) {
  Writer writer(out);
  writer.Fixed64(edited.before);
  writer.Fixed64(edited.version_hash);
  writer.Fixed64(edited.mark);
  writer.Flush();
  PutWithoutElements(object, out);
  object.elements->EncodeChanges(*edited.journal, out);
}

uint64_t VersionAfter(std::string_view change) {
  Reader reader(change);
  reader.Fixed64();
  return reader.Fixed64();
}

bool ApplyChange(std::string_view change, OpenRecord* record) {
  Reader reader(change);
  if (reader.Fixed64() != record->version_hash) return false;
  const uint64_t version_hash = reader.Fixed64();
  const uint64_t mark = reader.Fixed64();
  Object object;
  if (!DecodeHead(reader.Bytes(), &object)) return false;
  object.elements = Elements();
  if (!object.elements->DecodeChanges(&reader, *record->object.elements)) return false;
  record->version_hash = version_hash;
  record->mark = mark;
  record->object = std::move(object);
  return true;
}

}  // namespace cartwheel
