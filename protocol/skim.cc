#include "protocol/skim.h"

#include <algorithm>
#include <optional>

namespace cartwheel {
namespace {

constexpr size_t kMostSkimmedWords = 8;

// Takes a line such as "$16".
std::optional<size_t> SkimLength(char kind, std::string_view* input) {
  constexpr size_t kLongestLine = 8;
  if (!input->starts_with(kind)) return std::nullopt;
  size_t length = 0;
  for (size_t at = 1; at + 1 < std::min(input->size(), kLongestLine); ++at) {
    if ((*input)[at] == '\r') {
      input->remove_prefix(at + 2);
      return length;
    }
    length = 10 * length + static_cast<unsigned char>((*input)[at] - '0');
  }
  return std::nullopt;
}

}  // namespace

size_t SkimKeys(std::string_view input, std::span<std::string_view> keys) {
  for (size_t count = 0; count < keys.size(); ++count) {
    const size_t words = SkimLength('*', &input).value_or(0);
    if (words < 2 || words > kMostSkimmedWords) return count;
    for (size_t word = 0; word < words; ++word) {
      const std::optional<size_t> length = SkimLength('$', &input);
      if (!length || *length + 2 > input.size()) return count;
      if (word == 1) keys[count] = input.substr(0, *length);
      input.remove_prefix(*length + 2);
    }
  }
  return keys.size();
}

}  // namespace cartwheel
