// Reads values where they lie in compact JSON. A peer may have forged a stored text, so these
// functions stay within any bytes. They do not check the grammar.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

enum class JsonType : uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

constexpr JsonType JsonTypeOf(std::string_view json) {
  switch (json.empty() ? 'n' : json.front()) {
    case 'n': return JsonType::kNull;
    case 't':
    case 'f': return JsonType::kBoolean;
    case '"': return JsonType::kString;
    case '[': return JsonType::kArray;
    case '{': return JsonType::kObject;
    default: return JsonType::kNumber;
  }
}
constexpr bool IsJsonContainer(std::string_view json) {
  return JsonTypeOf(json) >= JsonType::kArray;
}
constexpr bool IsJsonDigit(char byte) { return byte >= '0' && byte <= '9'; }
// A string without its quotes. It keeps its escapes.
constexpr std::string_view InsideQuotes(std::string_view json) {
  return json.size() < 2 ? "" : json.substr(1, json.size() - 2);
}

// These return an index of at most text.size().
size_t FindQuoteOrEscape(std::string_view text, size_t from);
size_t EndOfJsonString(std::string_view text, size_t begin);
size_t EndOfJsonValue(std::string_view text, size_t begin);

// Returns false at an unknown escape or a lone surrogate. It also knows the \' of paths.
bool AppendUnescaped(std::string_view escaped, std::string* out);
// Returns a view of `escaped`, or of `room`.
std::string_view Unescaped(std::string_view escaped, std::string* room);

struct JsonNumber {
  std::optional<int64_t> integer;  // if it has no point and no exponent, and fits
  double real = 0;                 // infinite if it is too large
};
JsonNumber ReadJsonNumber(std::string_view json);

}  // namespace cartwheel
