#include "storage/excerpt.h"

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "storage/collection/chunks.h"
#include "storage/object_outline.h"

namespace cartwheel {

// The object is its outline, with the string in the place of an empty one.
std::optional<LoneString> LoneString::Of(const RecordView& record) {
  LoneString string;
  string.record_ = record;
  const auto& siblings = string.outline_.siblings;
  if (record.CountPieces() == 0 || !DecodeOutline(record.outline, &string.outline_) ||
      siblings.size() != 1 || siblings.front().kind != Kind::kValue ||
      siblings.front().IsCounted()) {
    return std::nullopt;
  }
  Object front = string.outline_;
  front.siblings.front().attempt = 0;
  front.siblings.front().replaces.clear();
  std::string before;
  EncodeObject(front, &before);
  const size_t with_length = record.object.size() - record.outline.size() + 1;
  size_t length = with_length - 1;
  while (length + VarintLength(length) > with_length) --length;
  string.value_ = record.object.substr(before.size() - 1 + VarintLength(length), length);
  return string;
}

std::string_view LoneString::ChunksOf(const StringRange& range) const {
  const uint64_t begin = range.offset / kChunkBytes * kChunkBytes;
  const uint64_t end = CountChunks(range.offset + range.count) * kChunkBytes;
  return value_.substr(begin, range.count > 0 ? end - begin : 0);
}

std::vector<size_t> LoneString::PiecesOf(std::span<const StringRange> ranges) const {
  std::vector<size_t> pieces;
  for (const StringRange& range : ranges) {
    const std::string_view bytes = ChunksOf(range);
    if (bytes.empty()) continue;
    const size_t last = record_.PieceOf(&bytes.back());
    for (size_t piece = record_.PieceOf(bytes.data()); piece <= last; ++piece) {
      pieces.push_back(piece);
    }
  }
  std::ranges::sort(pieces);
  pieces.erase(std::unique(pieces.begin(), pieces.end()), pieces.end());
  return pieces;
}

Object LoneString::Excerpt(std::span<const StringRange> ranges) const {
  Object excerpt = outline_;
  excerpt.siblings.front().chunked_bytes = static_cast<uint32_t>(length());
  excerpt.elements = Elements();
  for (const StringRange& range : ranges) {
    const std::string_view bytes = ChunksOf(range);
    const auto offset = static_cast<uint64_t>(bytes.data() - value_.data());
    WriteChunks({offset, bytes}, nullptr, &*excerpt.elements);
  }
  return excerpt;
}

}  // namespace cartwheel
