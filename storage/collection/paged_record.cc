#include "storage/collection/paged_record.h"

#include <utility>

#include "base/coding.h"
#include "storage/due.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

PagedHead ReadPagedHead(Reader* in) {
  return {in->Varint(), in->Varint(), static_cast<int64_t>(in->Varint())};
}

}  // namespace

std::optional<PagedHead> PagedHeadOf(std::string_view image) {
  const auto record = IsPaged(image) ? ReadOutline(image) : std::nullopt;
  if (!record) return std::nullopt;
  Reader in(record->object);
  PagedHead head = ReadPagedHead(&in);
  in.Bytes();
  const Elements::Ends ends = Elements::EndsOf(in.rest());
  head.first_deadline_ms = ends.first_deadline_ms;
  head.latest = ends.latest;
  return head;
}

bool PageIfLarge(const std::shared_ptr<PageCache>& cache, const Position& position,
                 size_t least_bytes, OpenRecord* record) {
  Elements& elements = *record->object.elements;
  const auto unpage = [&] {
    elements.Reshape(cache->shape());
    if (!elements.HasShelves()) return;
    const bool is_large = elements.ByteSize() >= least_bytes;
    // A paused reader has not pinned the blocks that it has seen so far.
    elements.Unpage(is_large && (cache->has_pausing_readers() || cache->has_hints()));
    if (is_large) elements.BeginPages(std::make_shared<PageFile>(cache, position));
  };
  return RunInterruptible(unpage);
}

std::string SavePaged(OpenRecord* record, uint64_t* next_page, PageChanges* changes) {
  Object& object = record->object;
  if (!object.elements->HasShelves()) {
    object.elements->Unpage();
    return record->Encode();
  }
  PageFile& file = *FileOf(*record);
  std::string paged;
  file.BeginSave(*next_page);
  object.elements->Save(&paged);
  *changes = file.EndSave();
  *next_page = file.end();

  RecordView view;
  view.version_hash = record->version_hash;
  view.mark = record->mark;
  view.has_value = HoldsValue(object);
  view.db = record->db;
  view.key = record->key;
  std::string image;
  BeginRecord(view, kRecordIsPaged, &image);
  PutVarint(&image, file.first());
  PutVarint(&image, file.end());
  PutVarint(&image, static_cast<uint64_t>(DueOf(object)[DueKind::kExpiry]));
  PutWithoutElements(object, &image);
  image += paged;
  EndRecord(0, image.size(), record->version_hash, &image);
  return image;
}

std::optional<OpenRecord> OpenPaged(const std::shared_ptr<PageCache>& cache,
                                    const Position& position, std::string_view image) {
  const auto record = ReadOutline(image);
  if (!record) return std::nullopt;
  Reader in(record->object);
  const PagedHead head = ReadPagedHead(&in);
  Object object;
  if (!DecodeHead(in.Bytes(), &object)) return std::nullopt;
  object.elements = Elements();
  auto file = std::make_shared<PageFile>(cache, position, head.first, head.end);
  if (!object.elements->Load(&in, std::move(file))) return std::nullopt;
  return OpenRecord{record->version_hash, record->mark, record->db, std::string(record->key),
                    std::move(object)};
}

}  // namespace cartwheel
