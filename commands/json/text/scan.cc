#include "commands/json/text/scan.h"

#include <absl/strings/charconv.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>

#include "base/coding.h"

namespace cartwheel {
namespace {

// Takes \uXXXX from the front.
std::optional<uint32_t> TakeUtf16Unit(std::string_view* text) {
  constexpr size_t kBytes = 6;
  if (text->size() < kBytes || !text->starts_with("\\u")) return std::nullopt;
  uint32_t unit = 0;
  const char* const end = text->data() + kBytes;
  if (std::from_chars(text->data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  text->remove_prefix(kBytes);
  return unit;
}

bool TakeCodePoint(std::string_view* text, std::string* out) {
  constexpr uint32_t kHigh = 0xd800;
  constexpr uint32_t kLow = 0xdc00;
  constexpr uint32_t kSurrogateMask = 0xfc00;
  uint32_t point = TakeUtf16Unit(text).value_or(kLow);
  if ((point & kSurrogateMask) == kLow) return false;
  if ((point & kSurrogateMask) == kHigh) {
    const uint32_t low = TakeUtf16Unit(text).value_or(0);
    if ((low & kSurrogateMask) != kLow) return false;
    point = 0x10000 + ((point - kHigh) << 10) + (low - kLow);
  }
  constexpr uint32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  int more = int{point >= 0x80} + int{point >= 0x800} + int{point >= 0x10000};
  out->push_back(static_cast<char>(kLeads[more] | point >> (6 * more)));
  while (more-- > 0) out->push_back(static_cast<char>(0x80 | (point >> (6 * more) & 0x3f)));
  return true;
}

}  // namespace

size_t FindQuoteOrEscape(std::string_view text, size_t from) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  // The lowest set bit lies in the word's first zero byte.
  const auto zeros = [](uint64_t word) { return (word - kOnes) & ~word & (kOnes << 7); };
  for (; from + sizeof(uint64_t) <= text.size(); from += sizeof(uint64_t)) {
    const uint64_t word = GetFixed64(text.data() + from);
    const uint64_t found = zeros(word ^ (kOnes * '"')) | zeros(word ^ (kOnes * '\\'));
    if (found != 0) return from + static_cast<size_t>(std::countr_zero(found)) / 8;
  }
  while (from < text.size() && text[from] != '"' && text[from] != '\\') ++from;
  return std::min(from, text.size());
}

size_t EndOfJsonString(std::string_view text, size_t begin) {
  size_t at = FindQuoteOrEscape(text, begin + 1);
  while (at < text.size() && text[at] != '"') at = FindQuoteOrEscape(text, at + 2);
  return std::min(at + 1, text.size());
}

size_t EndOfJsonValue(std::string_view text, size_t begin) {
  size_t depth = 0;
  for (size_t at = begin; at < text.size(); ++at) {
    switch (text[at]) {
      case '"': at = EndOfJsonString(text, at) - 1; break;
      case '[':
      case '{': ++depth; break;
      case ']':
      case '}':
        if (depth-- == 0) return at;
        break;
      case ',':
        if (depth == 0) return at;
        break;
      default: break;
    }
  }
  return text.size();
}

bool AppendUnescaped(std::string_view escaped, std::string* out) {
  constexpr std::string_view kLetters = "\"'\\/bfnrt";
  constexpr std::string_view kMeant = "\"'\\/\b\f\n\r\t";
  while (true) {
    const size_t plain = std::min(escaped.find('\\'), escaped.size());
    out->append(escaped, 0, plain);
    escaped.remove_prefix(plain);
    if (escaped.size() < 2) return escaped.empty();
    if (const size_t index = kLetters.find(escaped[1]); index != std::string_view::npos) {
      out->push_back(kMeant[index]);
      escaped.remove_prefix(2);
    } else if (!TakeCodePoint(&escaped, out)) {
      return false;
    }
  }
}

std::string_view Unescaped(std::string_view escaped, std::string* room) {
  if (escaped.find('\\') == std::string_view::npos) return escaped;
  room->clear();
  AppendUnescaped(escaped, room);
  return *room;
}

JsonNumber ReadJsonNumber(std::string_view json) {
  const char* const end = json.data() + json.size();
  int64_t integer = 0;
  const auto [stop, error] = std::from_chars(json.data(), end, integer);
  if (stop == end && error == std::errc()) return {integer, static_cast<double>(integer)};
  // Unlike the standard's function, Abseil's tells an overflow from an underflow.
  double real = 0;
  if (absl::from_chars(json.data(), end, real).ec != std::errc() && std::abs(real) > 1)
    real = HUGE_VAL;
  return {std::nullopt, real};
}

}  // namespace cartwheel
