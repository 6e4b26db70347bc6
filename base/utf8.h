// Tells characters from other bytes, for output that must stay text. Any thread.
#pragma once

#include <cstddef>
#include <string_view>

namespace cartwheel {

// The length of the UTF-8 character at the front, or 0 if there is none (RFC 3629, section 4).
size_t CharacterBytes(std::string_view text);
// Whether these bytes of one character steer a terminal: U+0000 to U+001F, or U+007F to U+009F.
bool IsControlCharacter(std::string_view character);

}  // namespace cartwheel
