// Rewrites a regular expression of `=~` for PCRE2. A pure function.
//
// Clients write the syntax that RE2 and Rust's regex share: it has no look-around and no back
// references. The result spells out \w, \d, \s and \b, because PCRE2's own meanings lack combining
// marks, and change with its version. Repeats become lazy, so that they advance by one
// character for each callout. That changes no answer, since only the existence of a match counts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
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

// The error is a phrase. PCRE2 finds the other faults.
tl::expected<RewrittenPattern, std::string> RewritePattern(std::string_view pattern,
                                                           CountedGroups groups);

}  // namespace cartwheel
