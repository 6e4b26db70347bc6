// Skim: a quick look at the commands that wait in a client's input, to load their keys early. Its
// result is only a guess. RequestParser decides what the bytes mean.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace cartwheel {

// Appends the words of the first command, and returns its bytes. Returns 0, and appends nothing, if
// that command is incomplete, inline, empty or in any way unusual. RequestParser gives the same
// words, unless one of its limits is less than the input's size.
size_t SkimCommand(std::string_view input, std::vector<std::string_view>* words);

// Fills `keys` with the second word of each command, and returns their number. Stops at the first
// command that is incomplete, inline, or has one word or many.
size_t SkimKeys(std::string_view input, std::span<std::string_view> keys);

}  // namespace cartwheel
