// Inline commands: a line typed by a person, as redis-cli and Redis's server split it. Blanks
// separate words; "..." knows \n \r \t \b \a \xHH and \ before any other byte; '...' knows only \'.
// A closing quote must end its word.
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
