// Tells characters from other bytes, for output that must stay text. Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace cartwheel::ctl {

// The length of the UTF-8 character at the front, or 0 if there is none (RFC 3629, section 4).
size_t CharacterBytes(std::string_view text);
// Writes control characters, and bytes that belong to no character, as \xNN.
std::string Printable(std::string_view text);

}  // namespace cartwheel::ctl
