#include "cluster/messages/message_coding.h"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace cartwheel::coding {
namespace {

char* EndLine(char* at) { return std::copy_n("\r\n", 2, at); }

[[gnu::always_inline]] inline void WriteLength(char type, size_t length, Writer* out) {
  constexpr size_t kMostDigits = 20;
  char* at = out->MakeRoom(1 + kMostDigits + 2);
  *at++ = type;
  if (length >= 100) {
    at = std::to_chars(at, at + kMostDigits, length).ptr;
  } else {
    if (length >= 10) *at++ = static_cast<char>('0' + length / 10);
    *at++ = static_cast<char>('0' + length % 10);
  }
  out->EndAt(EndLine(at));
}

[[gnu::always_inline]] inline void WriteField(std::string_view field, Writer* out) {
  WriteLength('$', field.size(), out);
  out->Raw(field);
  out->EndAt(EndLine(out->MakeRoom(2)));
}

}  // namespace

FrameWriter& FrameWriter::Fixed(uint64_t value) {
  CHECK(size_ + sizeof(value) <= sizeof(head_));
  std::memcpy(head_ + size_, &value, sizeof(value));
  size_ += sizeof(value);
  return *this;
}

void FrameWriter::Append(std::initializer_list<std::string_view> fields) const {
  Writer writer(out_);
  WriteLength('*', 1 + fields.size(), &writer);
  WriteField({head_, size_}, &writer);
  for (const std::string_view field : fields) WriteField(field, &writer);
}

}  // namespace cartwheel::coding
