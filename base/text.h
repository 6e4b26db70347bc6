// Text: helpers to compare and print words. Integers are in base/decimal.h.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/decimal.h"

namespace cartwheel {

bool EqualsIgnoreCase(std::string_view a, std::string_view b);
// ASCII letters only.
std::string LowerCase(std::string_view text);
std::string UpperCase(std::string_view text);
// Splits `text` at the characters of `separators`, and omits empty pieces.
std::vector<std::string_view> SplitAt(std::string_view text, std::string_view separators);
// Two lower-case digits for each byte.
std::string Hex(std::string_view bytes);
// As Redis prints a string for people: in quotes, with escapes.
void AppendQuoted(std::string_view text, std::string* out);
// Writes control characters, and bytes that are no UTF-8, as \xNN. The text then cannot begin a
// line, or steer a terminal.
std::string WithoutControls(std::string_view text);
// Redis's errors cut a client's word after 128 bytes, or at its first NUL.
inline constexpr size_t kShownBytes = 128;
std::string_view Shown(std::string_view word, size_t limit = kShownBytes);

}  // namespace cartwheel
