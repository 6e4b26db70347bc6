#include "values/json_printing.h"

#include <array>
#include <charconv>
#include <cmath>

namespace cartwheel {

void AppendJsonString(std::string_view bytes, std::string* out) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  constexpr std::string_view kDigits = "0123456789abcdef";
  out->push_back('"');
  size_t copied = 0;
  for (size_t at = 0; at < bytes.size(); ++at) {
    const auto byte = static_cast<unsigned char>(bytes[at]);
    if (byte >= ' ' && byte != '"' && byte != '\\') continue;
    out->append(bytes, copied, at - copied).push_back('\\');
    copied = at + 1;
    if (const size_t index = kEscaped.find(bytes[at]); index != std::string_view::npos) {
      out->push_back(kLetters[index]);
    } else {
      out->append({'u', '0', '0', kDigits[byte / 16], kDigits[byte % 16]});
    }
  }
  out->append(bytes, copied).push_back('"');
}

void AppendJsonDouble(double number, std::string* out) {
  if (!std::isfinite(number)) {
    out->append("null");
    return;
  }
  const bool is_plain = number == 0 || (std::abs(number) >= 1e-5 && std::abs(number) < 1e16);
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  std::array<char, 32> room;
  const std::string_view text(room.begin(),
                              std::to_chars(room.begin(), room.end(), number, format).ptr);
  if (is_plain) {
    out->append(text).append(text.find('.') == std::string_view::npos ? ".0" : "");
    return;
  }
  const size_t sign = text.find('e') + 1;
  out->append(text, 0, text[sign] == '-' ? sign + 1 : sign);
  out->append(text, text.find_first_not_of('0', sign + 1));
}

}  // namespace cartwheel
