#include "base/glob.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace cartwheel {
namespace {

// As in Redis, a pattern with more stars matches nothing. Adjacent stars count as one, and final
// stars do not count.
constexpr size_t kMostStars = 1000;

unsigned char Fold(char c, bool ignore_case) {
  if (ignore_case && c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return static_cast<unsigned char>(c);
}

// Matches one character against the class that begins after '['; moves `at` past the class.
bool ClassMatches(std::string_view pattern, size_t* at, char c, bool ignore_case) {
  const unsigned char wanted = Fold(c, ignore_case);
  size_t i = *at;
  const bool negated = i < pattern.size() && pattern[i] == '^';
  if (negated) ++i;
  bool found = false;
  while (i < pattern.size() && pattern[i] != ']') {
    if (pattern[i] == '\\' && i + 1 < pattern.size()) {
      // An escaped character stands for itself, in its own case.
      found |= pattern[i + 1] == c;
      i += 2;
    } else if (i + 2 < pattern.size() && pattern[i + 1] == '-') {
      unsigned char first = Fold(pattern[i], ignore_case);
      unsigned char last = Fold(pattern[i + 2], ignore_case);
      if (first > last) std::swap(first, last);
      found |= wanted >= first && wanted <= last;
      i += 3;
    } else {
      found |= Fold(pattern[i], ignore_case) == wanted;
      ++i;
    }
  }
  *at = i < pattern.size() ? i + 1 : i;
  return found != negated;
}

// Matches one character of the text against the pattern's next element, which is not '*'.
bool ElementMatches(std::string_view pattern, size_t* at, char c, bool ignore_case) {
  const char element = pattern[(*at)++];
  if (element == '?') return true;
  if (element == '[') return ClassMatches(pattern, at, c, ignore_case);
  if (element == '\\' && *at < pattern.size()) {
    return Fold(pattern[(*at)++], ignore_case) == Fold(c, ignore_case);
  }
  return Fold(element, ignore_case) == Fold(c, ignore_case);
}

}  // namespace

GlobMatch::Outcome GlobMatch::Go(int64_t* steps) {
  while (text_at_ < text_.size()) {
    if (*steps <= 0) return Outcome::kUndecided;
    if (at_ < pattern_.size() && pattern_[at_] == '*') {
      if (!TakeStar() || !FindAfterStar(steps)) return Outcome::kDiffers;
      continue;
    }
    const size_t before = at_;
    const bool fits =
        at_ < pattern_.size() && ElementMatches(pattern_, &at_, text_[text_at_], ignore_case_);
    *steps -= static_cast<int64_t>(at_ - before) + 1;
    if (fits) {
      ++text_at_;
      continue;
    }
    if (star_ == std::string_view::npos) return Outcome::kDiffers;
    ++star_text_;
    if (!FindAfterStar(steps)) return Outcome::kDiffers;
  }
  while (at_ < pattern_.size() && pattern_[at_] == '*') ++at_;
  return at_ == pattern_.size() ? Outcome::kMatches : Outcome::kDiffers;
}

// Returns false if the pattern has too many stars.
bool GlobMatch::TakeStar() {
  while (at_ < pattern_.size() && pattern_[at_] == '*') ++at_;
  if (at_ < pattern_.size() && ++stars_ > kMostStars) return false;
  star_ = at_;
  star_text_ = text_at_;
  literal_ = 0;
  if (!ignore_case_) {
    literal_ = std::min(pattern_.find_first_of("*?[\\", star_), pattern_.size()) - star_;
  }
  return true;
}

// Searches the text for the literal characters after the last '*', and continues there. Returns
// false if they do not occur.
bool GlobMatch::FindAfterStar(int64_t* steps) {
  if (star_ + literal_ == pattern_.size()) {  // only the end of the text will do
    star_text_ = std::max(star_text_, text_.size() - std::min(text_.size(), literal_));
  }
  if (literal_ > 0) {
    const char* const from = text_.data() + star_text_;
    const void* const found =
        memmem(from, text_.size() - star_text_, pattern_.data() + star_, literal_);
    if (found == nullptr) return false;
    const ptrdiff_t passed = static_cast<const char*>(found) - from;
    star_text_ += static_cast<size_t>(passed);
    *steps -= passed + static_cast<ptrdiff_t>(literal_);
  }
  at_ = star_ + literal_;
  text_at_ = star_text_ + literal_;
  return true;
}

bool GlobBudget::Matches(std::string_view pattern, std::string_view text, bool ignore_case) {
  // Skipped stars and failed searches cost no steps in Go.
  steps_ -= static_cast<int64_t>(pattern.size() + text.size());
  return !spent() &&
         GlobMatch(pattern, text, ignore_case).Go(&steps_) == GlobMatch::Outcome::kMatches;
}

}  // namespace cartwheel
