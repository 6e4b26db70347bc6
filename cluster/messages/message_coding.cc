#include "cluster/messages/message_coding.h"

namespace cartwheel::coding {
namespace {

void WriteDigits(size_t number, Writer* out) {
  if (number >= 10) WriteDigits(number / 10, out);
  out->Byte('0' + number % 10);
}

void EndLine(Writer* out) {
  out->Byte('\r');
  out->Byte('\n');
}

void WriteField(std::string_view field, Writer* out) {
  out->Byte('$');
  WriteDigits(field.size(), out);
  EndLine(out);
  if (!field.empty()) out->Raw(field);
  EndLine(out);
}

}  // namespace

void AppendFrame(const Head& head, std::initializer_list<std::string_view> fields,
                 std::string* out) {
  Writer writer(out);
  writer.Byte('*');
  WriteDigits(1 + fields.size(), &writer);
  EndLine(&writer);
  WriteField(head.view(), &writer);
  for (const std::string_view field : fields) WriteField(field, &writer);
}

}  // namespace cartwheel::coding
