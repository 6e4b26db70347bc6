#include "base/coding.h"

namespace cartwheel {

void Writer::AppendLong(std::string_view bytes) {
  // Reserve room, so that later fields do not make the string move this large one.
  constexpr size_t kLargeField = 64 << 10;
  if (bytes.size() >= kLargeField) {
    out_->reserve(out_->size() + bytes.size() + std::min(bytes.size() / 16, kLargeField));
  }
  Flush();
  out_->append(bytes);
}

void Writer::Flush() {
  if (size_ == 0) return;
  out_->append(buffer_, size_);
  size_ = 0;
}

// Takes the first eight bytes at once: identifiers and times have that many.
Reader::Parsed Reader::ParseLongVarint(std::string_view bytes) {
  constexpr uint64_t kTopBits = 0x8080808080808080;
  uint64_t word = kTopBits;  // the padding of a short input ends no varint
  if (bytes.size() >= sizeof(word)) {
    word = GetFixed64(bytes.data());
  } else {
    for (size_t at = bytes.size(); at-- > 0;) word = word << 8 | static_cast<uint8_t>(bytes[at]);
  }
  const uint64_t ends = ~word & kTopBits;
  size_t length = static_cast<size_t>(std::countr_zero(ends)) / 8 + 1;
  word &= ends ^ (ends - 1);
  word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
  word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
  word = (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
  if (ends == 0) {
    if (bytes.size() < length) return {};
    // The top bit of the ninth byte is the value's own, if a tenth byte of 1 follows.
    word |= uint64_t{static_cast<uint8_t>(bytes[8])} << 56;
    if (word >> 63 != 0 && (bytes.size() < ++length || bytes[9] != 1)) return {};
  }
  if (length > 1 && bytes[length - 1] == 0) return {};  // a second spelling
  return {word, length};
}

}  // namespace cartwheel
