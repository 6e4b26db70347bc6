// Rewrites a regular expression of `=~` for PCRE2. A pure function.
//
// Clients write the syntax of Rust's regex, as for Redis: it has no look-around and no back
// references. Nothing passes unread, because PCRE2 gives many spellings another meaning, such as
// \w, \p{Han} and [a&&b]. Repeats become lazy, so that they advance by one
// character for each callout. That changes no answer, since only the existence of a match counts.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

// Describes the item that begins at an offset of the rewritten text.
struct PatternItem {
  // Several ways lead here, and the rest of the match depends only on the place in the string.
  bool is_join = false;
  // If the item repeats one character without bound: the offset of the join behind it.
  uint32_t loop_end = 0;
  // How many characters the item may test before the next callout.
  uint32_t tests = 1;
};

struct RewrittenPattern {
  static constexpr size_t kMostBytes = 256 << 10;  // a longer text is incomplete

  std::string text;
  std::vector<PatternItem> items;  // for each offset, and for the end
  uint64_t test_work = 0;          // of one character against the largest class
  uint64_t folded_characters = 0;  // at most so many lie in ranges that ignore case
};

// Copies of a large group have their own joins. Calls of a subroutine need less of PCRE2's 64 KiB.
enum class CountedGroups : uint8_t { kCopied, kCalled };

struct PatternFault {
  std::string reason;     // a phrase
  bool is_wrong = false;  // in Redis too; otherwise it is only not supported
};

// PCRE2 finds the unknown names of scripts.
std::expected<RewrittenPattern, PatternFault> RewritePattern(std::string_view pattern,
                                                             CountedGroups groups);

}  // namespace cartwheel
