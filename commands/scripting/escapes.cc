#include "commands/scripting/escapes.h"

#include <algorithm>

namespace cartwheel {
namespace {

constexpr std::string_view kKnownEscapes = "abfnrtv0123456789\\\"'\n\r";

// The length of the long string, such as [==[ ... ]==], at the start of the code. 0 if there is
// none.
size_t LongStringLength(std::string_view code) {
  if (!code.starts_with('[')) return 0;
  const size_t second = code.find_first_not_of('=', 1);
  if (second == std::string_view::npos || code[second] != '[') return 0;
  std::string closing(second + 1, '=');
  closing.front() = closing.back() = ']';
  const size_t end = code.find(closing, second + 1);
  return end == std::string_view::npos ? code.size() : end + closing.size();
}

// The length of the first piece of code that does not begin with a quote. A comment or a long
// string is one piece, because quotes have no meaning in it.
size_t PieceLength(std::string_view code) {
  if (code.starts_with("--")) {
    const size_t block = LongStringLength(code.substr(2));
    return block > 0 ? 2 + block : std::min(code.find_first_of("\n\r"), code.size());
  }
  const size_t length = LongStringLength(code);
  return length > 0 ? length : std::min(code.find_first_of("-[\"'", 1), code.size());
}

// Appends the quoted string at the start of the code to *out. Returns its length in the code.
size_t AppendQuoted(std::string_view code, std::string* out) {
  const char quote = code[0];
  out->push_back(quote);
  for (size_t i = 1; i < code.size(); ++i) {
    const bool is_escaped = code[i] == '\\' && i + 1 < code.size();
    if (is_escaped && kKnownEscapes.find(code[++i]) != std::string_view::npos) out->push_back('\\');
    out->push_back(code[i]);
    if (!is_escaped && code[i] == quote) return i + 1;
  }
  return code.size();
}

}  // namespace

std::string DropUnknownEscapes(std::string_view code) {
  if (code.find('\\') == std::string_view::npos) return std::string(code);
  std::string out;
  out.reserve(code.size());
  while (!code.empty()) {
    if (code[0] == '"' || code[0] == '\'') {
      code.remove_prefix(AppendQuoted(code, &out));
    } else {
      const size_t length = PieceLength(code);
      out.append(code.substr(0, length));
      code.remove_prefix(length);
    }
  }
  return out;
}

}  // namespace cartwheel
