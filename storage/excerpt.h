// Excerpt: some bytes of a large string, read from its record without the rest. It has the form of
// a chunked string that lacks all other chunks (storage/collection/chunks.h). Never store or send
// it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "storage/object.h"
#include "storage/record.h"

namespace cartwheel {

// Bytes of a string.
struct StringRange {
  uint64_t offset = 0;
  uint64_t count = 0;
};

// A record that holds one large string, and nothing else.
class LoneString {
 public:
  // Reads only the outline. The result keeps the record's views.
  static std::optional<LoneString> Of(const RecordView& record);

  uint64_t length() const { return value_.size(); }
  // The record's pieces that Excerpt reads, in order. The ranges lie within the string.
  std::vector<size_t> PiecesOf(std::span<const StringRange> ranges) const;
  // It does not check those pieces.
  Object Excerpt(std::span<const StringRange> ranges) const;

 private:
  // The range, widened to whole chunks.
  std::string_view ChunksOf(const StringRange& range) const;

  RecordView record_;
  Object outline_;
  std::string_view value_;
};

}  // namespace cartwheel
