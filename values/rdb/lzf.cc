#include "values/rdb/lzf.h"

#include <algorithm>
#include <optional>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr uint8_t kFirstRepetition = 32;
constexpr uint64_t kLongRepetition = 7;

// Calls literal(bytes) and repetition(distance, length) in turn. False where a byte is missing.
template <typename Literal, typename Repetition>
bool ReadRuns(std::string_view packed, const Literal& literal, const Repetition& repetition) {
  Reader in(packed);
  while (in.ok() && !in.done()) {
    const uint8_t head = in.Byte();
    if (head < kFirstRepetition) {
      literal(in.Raw(uint64_t{head} + 1));
      continue;
    }
    uint64_t length = head / kFirstRepetition;
    if (length == kLongRepetition) length += in.Byte();
    const uint64_t high = head % kFirstRepetition;
    const uint64_t distance = (high << 8 | in.Byte()) + 1;
    if (in.ok()) repetition(distance, length + 2);
  }
  return in.ok();
}

// Nothing if `packed` is broken.
std::optional<uint64_t> UnpackedBytes(std::string_view packed) {
  uint64_t bytes = 0;
  bool begins_in_text = true;
  const bool whole = ReadRuns(
      packed, [&](std::string_view literal) { bytes += literal.size(); },
      [&](uint64_t distance, uint64_t length) {
        begins_in_text = begins_in_text && distance <= bytes;
        bytes += length;
      });
  if (!whole || !begins_in_text) return std::nullopt;
  return bytes;
}

}  // namespace

bool Unpack(std::string_view packed, uint64_t bytes, std::string* text) {
  if (UnpackedBytes(packed) != bytes) return false;
  text->clear();
  text->reserve(bytes);
  ReadRuns(
      packed, [text](std::string_view literal) { text->append(literal); },
      [text](uint64_t distance, uint64_t length) {
        // The repeated bytes may be fewer than `length`. They double with each pass.
        const size_t begin = text->size() - distance;
        while (length > 0) {
          const size_t part = std::min(length, text->size() - begin);
          text->append(*text, begin, part);
          length -= part;
        }
      });
  return true;
}

}  // namespace cartwheel
