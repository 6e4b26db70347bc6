#include "cluster/messages/message_coding.h"

#include <algorithm>
#include <charconv>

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

void AppendFrame(const Head& head, std::initializer_list<std::string_view> fields,
                 std::string* out) {
  Writer writer(out);
  WriteLength('*', 1 + fields.size(), &writer);
  WriteField(head.view(), &writer);
  for (const std::string_view field : fields) WriteField(field, &writer);
}

}  // namespace cartwheel::coding
