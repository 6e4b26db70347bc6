// ConfigText: the lines and words of a file of options or users, as editors save it. A byte order
// mark is skipped, and LF, CR LF and CR all end a line. Any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace cartwheel {

// Refuses UTF-16 and binary data. The error gives only the reason and the way out.
Result<void> CheckIsText(std::string_view text);

// A line that ended with CR LF keeps its CR.
std::vector<std::string_view> LinesOf(std::string_view text);

// The words of a line, with the quotes of redis.conf. A comment or a blank line has no words.
// Returns nothing if the quotes do not balance.
std::optional<std::vector<std::string>> WordsOfLine(std::string_view line);

// The place of the first word that begins with an unquoted '#', or npos. The search skips the first
// `skipped` words.
size_t FindHashWord(std::string_view line, size_t skipped);

// Returns the value without a comment behind its first word, if the option would take that comment
// for one more value. Other options refuse a comment.
std::string_view ValueWithoutComment(std::string_view name, std::string_view value);
// The same for a whole line.
std::string_view LineWithoutComment(std::string_view line);
std::string WarningOfComment(std::string_view name);

inline constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
inline constexpr std::string_view kHasNoBreakSpace =
    "the line has a no-break space (U+00A0): write a plain blank, or put the value in quotes";

// Whether a no-break space stands where the writer must have meant a blank: outside quotes, and in
// the first word or at the edge of another. False for a comment.
bool HasStrayNoBreakSpace(std::string_view line);

}  // namespace cartwheel
