// Inline commands: splits a typed line into words, as redis-cli and Redis's server do. Blanks
// separate words. Double quotes allow \n \r \t \b \a \xHH, and \ before any other byte. Single
// quotes allow only \'. A closing quote must end its word.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace cartwheel {

// Splits a line, given without its newline, and unescapes it in place. The words are views into the
// line. Returns false if the quotes do not balance.
[[nodiscard]] bool SplitInlineCommand(char* line, size_t length,
                                      std::vector<std::string_view>* words);

}  // namespace cartwheel
