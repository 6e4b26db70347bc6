#include "ctl/frame/utf8.h"

#include <fmt/format.h>

#include <cstdint>

namespace cartwheel::ctl {

size_t CharacterBytes(std::string_view text) {
  const auto first = static_cast<uint8_t>(text[0]);
  if (first < 0x80) return 1;
  const size_t length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (first < 0xc2 || first > 0xf4 || text.size() < length) return 0;
  uint8_t least = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  uint8_t most = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  for (size_t at = 1; at < length; ++at, least = 0x80, most = 0xbf) {
    const auto byte = static_cast<uint8_t>(text[at]);
    if (byte < least || byte > most) return 0;
  }
  return length;
}

std::string Printable(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t length = CharacterBytes(text);
    const auto first = static_cast<uint8_t>(text[0]);
    // U+0080 to U+009F steer terminals, too.
    const bool is_control = first < 0x20 || first == 0x7f ||
                            (first == 0xc2 && length == 2 && static_cast<uint8_t>(text[1]) < 0xa0);
    const bool escapes = length == 0 || is_control;
    out += escapes ? fmt::format("\\x{:02x}", first) : std::string(text.substr(0, length));
    text.remove_prefix(escapes ? 1 : length);
  }
  return out;
}

}  // namespace cartwheel::ctl
