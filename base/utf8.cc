#include "base/utf8.h"

#include <cstdint>

namespace cartwheel {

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

bool IsControlCharacter(std::string_view character) {
  const auto last = static_cast<uint8_t>(character.back());
  if (character.size() == 1) return last < 0x20 || last == 0x7f;
  return character.front() == '\xc2' && last < 0xa0;
}

}  // namespace cartwheel
