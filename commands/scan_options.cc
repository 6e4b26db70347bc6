#include "commands/scan_options.h"

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/scan_cursor.h"

namespace cartwheel {

// Redis reads a cursor with C's strtoul. So a sign is allowed, and an empty text is 0.
std::optional<uint64_t> ParseCursor(std::string_view text) {
  if (text.empty()) return 0;
  if (const auto printed = ParseLuaCursor(text)) return printed;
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
