// Glob: the patterns of KEYS, SCAN MATCH and CONFIG GET, as Redis reads them: `*`, `?`, `[a-z]`,
// `[^a]`, and `\` as an escape. An unclosed class ends with the pattern. `[z-a]` equals `[a-z]`. A
// match costs at most pattern length times text length. That can be seconds, so a GlobMatch can
// pause.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cartwheel {

// The matches of one command that cannot pause. Together they get some ten milliseconds.
class GlobBudget {
 public:
  static constexpr std::string_view kSpentError = "ERR it takes too long to look for this pattern";

  // Returns false once the budget is spent. `ignore_case` is for ASCII letters.
  bool Matches(std::string_view pattern, std::string_view text, bool ignore_case = false);
  void Add(int64_t steps) { steps_ += steps; }
  bool spent() const { return steps_ <= 0; }

 private:
  int64_t steps_ = 20'000'000;
};

// Matches one text against one pattern, in slices. Both views must stay valid.
class GlobMatch {
 public:
  GlobMatch(std::string_view pattern, std::string_view text, bool ignore_case = false)
      : pattern_(pattern), text_(text), ignore_case_(ignore_case) {}

  enum class Outcome : uint8_t { kMatches, kDiffers, kUndecided };
  // Subtracts its work from `steps`, at about a nanosecond each. Returns kUndecided if they run
  // out. Call it again only after kUndecided.
  Outcome Go(int64_t* steps);

 private:
  bool TakeStar();
  bool FindAfterStar(int64_t* steps);

  std::string_view pattern_;
  std::string_view text_;
  bool ignore_case_;
  // Both have been compared up to here.
  size_t at_ = 0;
  size_t text_at_ = 0;
  // After a mismatch, the last '*' takes more of the text. Earlier stars never need to.
  size_t star_ = std::string_view::npos;  // the pattern's index after that star
  size_t star_text_ = 0;                  // the text's index after the star's match
  size_t literal_ = 0;                    // the number of literal characters after the star
  size_t stars_ = 0;
};

}  // namespace cartwheel
