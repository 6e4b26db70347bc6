#include "server/options/config_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "protocol/inline_command.h"

namespace cartwheel {
namespace {

constexpr std::string_view kLineBlanks = " \t\r\v\f";

bool IsComment(std::string_view line) {
  const size_t begin = line.find_first_not_of(kLineBlanks);
  return begin != std::string_view::npos && line[begin] == '#';
}

// The place behind the word that begins at `at`. As in SplitInlineCommand, a closing quote ends it.
size_t EndOfWord(std::string_view line, size_t at) {
  at = std::min(line.find_first_of(" \t\r\n\"'", at), line.size());
  if (at == line.size() || (line[at] != '"' && line[at] != '\'')) return at;
  const char quote = line[at];
  for (++at; at < line.size() && line[at] != quote; ++at) {
    if (line[at] == '\\' && (quote == '"' || line.substr(at + 1).starts_with('\''))) ++at;
  }
  return std::min(at + 1, line.size());
}

}  // namespace

Result<void> CheckIsText(std::string_view text) {
  // Without a mark, UTF-16 shows in the zero halves of its first characters.
  const auto is_zero = [text](size_t index) { return index < text.size() && text[index] == '\0'; };
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff") ||
      (is_zero(0) && !is_zero(1) && is_zero(2)) || (!is_zero(0) && is_zero(1) && is_zero(3))) {
    return Error(ErrorCode::kInvalid,
                 "it is in UTF-16: save it as UTF-8, or convert it with `iconv -f UTF-16`");
  }
  const auto has_zero = [](std::string_view line) {
    return !IsComment(line) && line.find('\0') != std::string_view::npos;
  };
  if (std::ranges::any_of(LinesOf(text), has_zero)) {
    return Error(ErrorCode::kInvalid, "it is no text: it has a NUL byte");
  }
  return {};
}

std::vector<std::string_view> LinesOf(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    // Files that were joined have a mark in the middle.
    while (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    size_t length = std::min(text.find_first_of("\r\n"), text.size());
    if (text.substr(length).starts_with("\r\n")) ++length;
    lines.push_back(text.substr(0, length));
    text.remove_prefix(std::min(length + 1, text.size()));
  }
  return lines;
}

std::optional<std::vector<std::string>> WordsOfLine(std::string_view line) {
  std::string unescaped(IsComment(line) ? "" : line);
  std::vector<std::string_view> views;
  if (!SplitInlineCommand(unescaped.data(), unescaped.size(), &views)) return std::nullopt;
  return std::vector<std::string>(views.begin(), views.end());
}

size_t FindHashWord(std::string_view line, size_t skipped) {
  size_t at = line.find_first_not_of(kLineBlanks);
  for (size_t word = 0; at != std::string_view::npos; ++word) {
    if (word >= skipped && line[at] == '#') break;
    at = line.find_first_not_of(kLineBlanks, EndOfWord(line, at));
  }
  return at;
}

std::string_view ValueWithoutComment(std::string_view name, std::string_view value) {
  const bool takes_any =
      EqualsIgnoreCase(name, "cluster-secret") || EqualsIgnoreCase(name, "seeds");
  return takes_any ? value.substr(0, FindHashWord(value, 1)) : value;
}

std::string_view LineWithoutComment(std::string_view line) {
  const size_t end = EndOfWord(line, std::min(line.find_first_not_of(kLineBlanks), line.size()));
  const auto name = WordsOfLine(line.substr(0, end));
  if (!name || name->empty()) return line;
  return line.substr(0, end + ValueWithoutComment(name->front(), line.substr(end)).size());
}

std::string WarningOfComment(std::string_view name) {
  return fmt::format(
      "option '{}': the text from '#' on is ignored: give a comment a line of its own, and put a "
      "value that begins with '#' in quotes",
      name);
}

bool HasStrayNoBreakSpace(std::string_view line) {
  if (IsComment(line)) return false;
  const auto words = SplitAt(line, kLineBlanks);
  // A rule that is glued to a pattern or a password would be lost.
  const bool has_rules = !words.empty() && EqualsIgnoreCase(words[0], "user");
  bool is_first = true;
  for (const std::string_view word : words) {
    const size_t quote = word.find_first_of("\"'");
    const std::string_view bare = word.substr(0, quote);
    if (bare.starts_with(kNoBreakSpace) || bare.ends_with(kNoBreakSpace)) return true;
    if ((is_first || has_rules) && bare.find(kNoBreakSpace) != std::string_view::npos) return true;
    if (quote != std::string_view::npos) break;
    is_first = false;
  }
  return false;
}

}  // namespace cartwheel
