// The cursors that clients get from SCAN, HSCAN, SSCAN and ZSCAN. Any number below 2^53 is a place
// in the scanned order. But Lua's tostring and cjson keep only 14 digits. So a page ends at a round
// cursor, which has no more significant digits than that. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/decimal.h"

namespace cartwheel {

// The last round cursor up to `place`. It is 0 only for the place 0.
constexpr uint64_t RoundCursor(uint64_t place) {
  constexpr uint64_t kFifteenDigits = 100'000'000'000'000;
  if (place < kFifteenDigits) return place;
  return place - (place < 10 * kFifteenDigits ? place % 10 : place % 100);
}

// Whether a page from `first` up to `next` may end at RoundCursor(next). If not, it must go on, or
// the client would ask for the same page forever.
constexpr bool MayEndPage(uint64_t first, uint64_t next) {
  return next == 0 || RoundCursor(next) > first;
}

// Reads a cursor of 15 or 16 digits as Lua prints it: "1.2345678901234e+15", or "2e+14".
inline std::optional<uint64_t> ParseLuaCursor(std::string_view text) {
  constexpr size_t kLuaDigits = 14;
  if (!text.ends_with("e+14") && !text.ends_with("e+15")) return std::nullopt;
  const size_t length = text.back() == '4' ? 15 : 16;
  text.remove_suffix(4);
  const bool has_point = text.size() > 2 && text.size() <= kLuaDigits + 1 && text[1] == '.';
  if (text.size() != 1 && !has_point) return std::nullopt;
  std::string digits(text);
  if (has_point) digits.erase(1, 1);
  digits.resize(length, '0');
  return ParseUnsigned(digits);
}

}  // namespace cartwheel
