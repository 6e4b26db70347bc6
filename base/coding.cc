#include "base/coding.h"

namespace cartwheel {

void Writer::Raw(std::string_view bytes) {
  if (bytes.size() <= sizeof(buffer_)) {
    const size_t at = MakeRoom(bytes.size());
    size_ = at + bytes.copy(buffer_ + at, bytes.size());
    return;
  }
  // Later fields must not make the string move a large one.
  constexpr size_t kLargeField = 64 << 10;
  if (bytes.size() >= kLargeField) out_->reserve(out_->size() + bytes.size() + kLargeField);
  Flush();
  out_->append(bytes);
}

void Writer::Flush() {
  out_->append(buffer_, size_);
  size_ = 0;
}

uint64_t Reader::LongVarint() {
  uint64_t value = 0;
  const std::string_view bytes = rest_.substr(0, 10);
  for (size_t at = 0; at < bytes.size(); ++at) {
    const auto byte = static_cast<uint8_t>(bytes[at]);
    const size_t shift = 7 * at;
    // The tenth byte holds the top bit alone; a last byte of 0 would be a second spelling.
    if ((shift == 63 && byte > 1) || (shift > 0 && byte == 0)) break;
    value |= static_cast<uint64_t>(byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    rest_.remove_prefix(at + 1);
    return value;
  }
  return Fail();
}

}  // namespace cartwheel
