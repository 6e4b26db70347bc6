// The record of a paged collection (storage/collection/page_cache.h). It has the flag
// kRecordIsPaged, and this in the place of the object. It never leaves
// its engine.
//
//   paged_object := first:varint end:varint due_ms:varint head:bytes paged
//
// `first` and `end` are those of the PageFile, and `due_ms` is the due time of its expiry. `head`
// is the object without its elements. `paged` is what Elements::Save writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/collection/open_record.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {

struct PagedHead {
  uint64_t first = 0;
  uint64_t end = 0;
  int64_t due_ms = 0;
  int64_t first_deadline_ms = 0;  // of its fields
  uint64_t latest = 0;            // Elements::latest
};
// Nothing unless the image is an intact paged record. Any thread.
std::optional<PagedHead> PagedHeadOf(std::string_view image);

inline PageFile* FileOf(const OpenRecord& record) { return record.object.elements->file(); }

// For a record without a file. Gives it one, if it has `least_bytes` and more than one block in a
// table. Returns false if it has a page of an older file, and that cannot be read.
[[nodiscard]] bool PageIfLarge(const std::shared_ptr<PageCache>& cache, const Position& position,
                               size_t least_bytes, OpenRecord* record);

// For a record with a file, at a checkpoint. Returns its image, and numbers its new pages from
// *next_page on. A record that needs no pages any more leaves its file, and gets a plain image.
std::string SavePaged(OpenRecord* record, uint64_t* next_page, PageChanges* changes);

// Reads no page. Returns nothing if the image is damaged.
std::optional<OpenRecord> OpenPaged(const std::shared_ptr<PageCache>& cache,
                                    const Position& position, std::string_view image);

}  // namespace cartwheel
