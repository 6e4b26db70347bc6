#include "commands/scan_options.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/scan_cursor.h"

namespace cartwheel {

// Redis refuses a negative integer, and reads other texts with C's strtoull. So blanks and a sign
// may come first.
std::optional<uint64_t> ParseCursor(std::string_view text) {
  if (const auto printed = ParseLuaCursor(text)) return printed;
  if (text.starts_with('-') && ParseInteger(text)) return std::nullopt;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (text.empty()) return std::nullopt;
  const bool negative = text[0] == '-';
  if (negative || text[0] == '+') text.remove_prefix(1);
  // Leading zeros are not canonical, but a cursor may have them.
  while (text.size() > 1 && text[0] == '0') text.remove_prefix(1);
  const auto number = ParseUnsigned(text);
  if (!number) return std::nullopt;
  return negative ? 0 - *number : *number;
}

Result<ScanOptions> ParseScanOptions(std::span<const std::string_view> words, Scanned scanned) {
  ScanOptions options;
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if ((scanned == Scanned::kFields && EqualsIgnoreCase(word, "NOVALUES")) ||
        (scanned == Scanned::kScoredMembers && EqualsIgnoreCase(word, "NOSCORES"))) {
      options.no_values = true;
      continue;
    }
    if (EqualsIgnoreCase(word, "NOVALUES")) {
      return ErrorLine("ERR NOVALUES option can only be used in HSCAN");
    }
    if (++index == words.size()) return SyntaxError();
    const std::string_view value = words[index];
    if (EqualsIgnoreCase(word, "COUNT")) {
      const auto count = ParseInteger(value);
      if (!count) return NotAnInteger();
      if (*count < 1) return SyntaxError();
      options.count = static_cast<uint64_t>(*count);
    } else if (EqualsIgnoreCase(word, "MATCH")) {
      options.pattern = value;
    } else if (scanned == Scanned::kKeys && EqualsIgnoreCase(word, "TYPE")) {
      options.type = value;
    } else {
      return SyntaxError();
    }
  }
  return options;
}

}  // namespace cartwheel
