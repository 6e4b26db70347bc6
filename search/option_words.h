// OptionWords reads the words of FT.CREATE and FT.SEARCH. It keeps the first error, and is at its
// end from then on, so a parser checks only once.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "search/language.h"
#include "values/float_text.h"

namespace cartwheel {

// A client's word, for an error line.
inline std::string QuotedWord(std::string_view word) {
  return "'" + WithoutControls(Shown(word)) + "'";
}

class OptionWords {
 public:
  explicit OptionWords(std::span<const std::string_view> words) : rest_(words) {}

  bool AtEnd() const { return rest_.empty(); }
  bool Take(std::string_view option) {
    if (AtEnd() || !EqualsIgnoreCase(rest_.front(), option)) return false;
    option_ = Next();
    return true;
  }
  std::string_view Next() {
    if (AtEnd()) {
      Fail(fmt::format("an argument is missing after {}", QuotedWord(last_)));
      return {};
    }
    last_ = rest_.front();
    rest_ = rest_.subspan(1);
    return last_;
  }
  uint32_t Count(uint32_t least, uint32_t most) {
    const auto count = ParseUnsigned(Next());
    if (count && *count >= least && *count <= most) return static_cast<uint32_t>(*count);
    Fail(fmt::format("{} needs a number from {} to {}, not {}", option_, least, most,
                     QuotedWord(last_)));
    return least;
  }
  double Number() {
    const double number = ParseDouble(Next()).value_or(-1);
    if (number < 0) Fail(fmt::format("{} needs a number of 0 or more", option_));
    return number;
  }
  std::string LanguageName() {
    const std::string_view word = Next();
    for (const std::string_view name : SplitAt(kStemmedLanguages, " ")) {
      if (EqualsIgnoreCase(word, name)) return std::string(name);
    }
    Fail(fmt::format("the language {} is not supported: use one of {}", QuotedWord(word),
                     kStemmedLanguages));
    return "english";
  }
  // A count, and that many words.
  std::span<const std::string_view> List(uint32_t most) {
    const size_t count = Count(0, most);
    if (count <= rest_.size()) return std::exchange(rest_, rest_.subspan(count)).first(count);
    Fail(fmt::format("{} has fewer than {} arguments", option_, count));
    return {};
  }

  void Fail(std::string_view reason) {
    if (error_.empty()) error_ = fmt::format("ERR {}", reason);
    rest_ = {};
  }
  // Fails for the next word.
  void Refuse(std::string_view what, std::string_view known) {
    Fail(fmt::format("the {} {} is not supported: use {}", what, QuotedWord(Next()), known));
  }
  const std::string& error() const { return error_; }

 private:
  std::span<const std::string_view> rest_;
  std::string_view option_;  // the last word that Take has accepted
  std::string_view last_;
  std::string error_;
};

}  // namespace cartwheel
