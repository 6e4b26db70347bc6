#include "migration/json_sum.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <string>
#include <vector>

#include "base/decimal.h"
#include "base/hash.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

constexpr std::string_view kJsonSeparators = ",:]} \t\r\n";
constexpr size_t kMostSummedDepth = 1024;

// Takes a string and its closing quote. Servers differ only in which ASCII characters they escape.
uint64_t SumOfJsonString(std::string_view* rest) {
  std::string bytes;
  size_t at = 0;
  for (; at < rest->size() && (*rest)[at] != '"'; ++at) {
    bytes += (*rest)[at];
    if (bytes.back() != '\\' || at + 1 == rest->size()) continue;
    const char letter = (*rest)[++at];
    const size_t control = std::string_view("bfnrt").find(letter);
    bytes.back() = control != std::string_view::npos ? "\b\f\n\r\t"[control] : letter;
    const std::string_view digits = rest->substr(at + 1, 4);
    if (letter != 'u' || !digits.starts_with("00")) continue;
    uint8_t code = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), code, 16);
    bytes.back() = static_cast<char>(code);
    at += digits.size();
  }
  rest->remove_prefix(std::min(at + 1, rest->size()));
  return Hash64(bytes, '"');
}

// A double cannot tell long integers apart.
uint64_t SumOfJsonWord(std::string_view word) {
  const bool is_long = word.size() > 15 && (ParseInteger(word) || ParseUnsigned(word));
  const auto number = is_long ? std::nullopt : ParseDouble(word);
  return number ? Hash64("0", std::bit_cast<uint64_t>(*number + 0.0)) : Hash64(word);
}

struct SummedContainer {
  char opening = 0;
  uint64_t sum = 0;
  uint64_t count = 0;
  uint64_t previous = 0;

  // In an object, names and values take turns.
  void Add(uint64_t child) {
    const std::string_view bytes(reinterpret_cast<const char*>(&child), sizeof(child));
    if (opening != '{') sum = Hash64(bytes, sum);
    if (opening == '{' && ++count % 2 == 0) sum += Hash64(bytes, previous);
    previous = child;
  }
};

}  // namespace

uint64_t SumOfJson(std::string_view text) {
  std::vector<SummedContainer> open(1);
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view token = rest;
    const char first = token.front();
    rest.remove_prefix(1);
    if (first == '{' || first == '[') {
      if (open.size() == kMostSummedDepth) break;
      open.push_back({first});
    } else if ((first == '}' || first == ']') && open.size() > 1) {
      const uint64_t sum = Hash64(token.substr(0, 1), open.back().sum);
      open.pop_back();
      open.back().Add(sum);
    } else if (first == '"') {
      open.back().Add(SumOfJsonString(&rest));
    } else if (kJsonSeparators.find(first) == std::string_view::npos) {
      const std::string_view word = token.substr(0, token.find_first_of(kJsonSeparators));
      open.back().Add(SumOfJsonWord(word));
      rest = token.substr(word.size());
    }
  }
  return open.size() == 1 ? open.back().sum : Hash64(text);
}

}  // namespace cartwheel
