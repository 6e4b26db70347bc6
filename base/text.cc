#include "base/text.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/utf8.h"

namespace cartwheel {
namespace {

char Lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }

}  // namespace

bool EqualsIgnoreCase(std::string_view a, std::string_view b) {
  return a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(),
                                            [](char x, char y) { return Lower(x) == Lower(y); });
}

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = Lower(c);
  return lower;
}

std::string UpperCase(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 32);
  }
  return upper;
}

std::vector<std::string_view> SplitAt(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> pieces;
  while (true) {
    const size_t begin = text.find_first_not_of(separators);
    if (begin == std::string_view::npos) return pieces;
    text.remove_prefix(begin);
    const size_t end = std::min(text.find_first_of(separators), text.size());
    pieces.push_back(text.substr(0, end));
    text.remove_prefix(end);
  }
}

std::string Hex(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    text += fmt::format("{:02x}", static_cast<uint8_t>(byte));
  }
  return text;
}

void AppendQuoted(std::string_view text, std::string* out) {
  *out += '"';
  for (const char c : text) {
    switch (c) {
      case '\\':
      case '"':
        *out += '\\';
        *out += c;
        break;
      case '\n': *out += "\\n"; break;
      case '\r': *out += "\\r"; break;
      case '\t': *out += "\\t"; break;
      case '\a': *out += "\\a"; break;
      case '\b': *out += "\\b"; break;
      default:
        if (c >= ' ' && c <= '~') {
          *out += c;
        } else {
          *out += fmt::format("\\x{:02x}", static_cast<uint8_t>(c));
        }
    }
  }
  *out += '"';
}

std::string WithoutControls(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const size_t length = CharacterBytes(text);
    const bool escapes = length == 0 || IsControlCharacter(text.substr(0, length));
    const std::string_view piece = text.substr(0, escapes ? 1 : length);
    escapes ? safe.append("\\x").append(Hex(piece)) : safe.append(piece);
    text.remove_prefix(piece.size());
  }
  return safe;
}

std::string_view Shown(std::string_view word, size_t limit) {
  word = word.substr(0, limit);
  return word.substr(0, word.find('\0'));
}

}  // namespace cartwheel
