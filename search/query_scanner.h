// QueryScanner cuts a query into symbols, names and values, and looks up parameters. It keeps the
// first error, and is at its end from then on. Its functions skip blanks before they read.
#pragma once

#include <string>
#include <string_view>

#include "search/language.h"
#include "search/option_words.h"
#include "search/query.h"

namespace cartwheel {

class QueryScanner {
 public:
  QueryScanner(std::string_view text, const QuerySettings* settings)
      : text_(text), settings_(settings) {}

  static std::string WithoutEscapes(std::string_view text) {
    std::string plain;
    for (size_t i = 0; i < text.size(); ++i)
      plain += text[text[i] == '\\' && i + 1 < text.size() ? ++i : i];
    return plain;
  }

  std::string_view Rest() {
    while (at_ < text_.size() && IsIn(kTextBlanks, text_[at_])) ++at_;
    return text_.substr(at_);
  }
  bool AtEnd() { return Rest().empty(); }
  bool Sees(std::string_view symbol) { return Rest().starts_with(symbol); }
  bool SeesWord() { return !AtEnd() && (IsWordByte(text_[at_]) || text_[at_] == '\\'); }
  bool Take(std::string_view symbol) {
    const bool is_there = EqualsIgnoreCase(Rest().substr(0, symbol.size()), symbol);
    if (is_there) at_ += symbol.size();
    return is_there;
  }
  // The same if no blank comes first.
  bool TakeAdjacent(std::string_view symbol) {
    return text_.substr(at_).starts_with(symbol) && Take(symbol);
  }
  void Expect(std::string_view symbol) {
    if (!Take(symbol)) Fail(fmt::format("expected {}", symbol));
  }
  // Skips punctuation that has no meaning between words.
  void SkipSeparators() {
    while (!AtEnd() && IsIn(",./!?#&+^`", text_[at_])) ++at_;
  }

  // These two keep the escapes.
  std::string_view Word(std::string_view also = {}) {
    const auto word = While([also](char byte) { return IsWordByte(byte) || IsIn(also, byte); });
    if (word.empty()) Fail("expected a word or a number");
    return word;
  }
  std::string_view Until(std::string_view ends) {
    return While([ends](char byte) { return !IsIn(ends, byte); });
  }
  // Behind a `$`. The value is never scanned.
  std::string_view Parameter() {
    const std::string_view name = Word();
    const auto found = settings_->parameters.find(name);
    if (found != settings_->parameters.end()) return found->second;
    FailWith("No such parameter " + QuotedWord(name) + ": give it in PARAMS");
    return {};
  }
  // A parameter or a word, which is no vector.
  std::string Value(std::string_view also = ".+-") {
    if (!Take("$")) return WithoutEscapes(Word(also));
    const std::string_view value = Parameter();
    parameter_bytes_ += value.size();
    if (parameter_bytes_ <= kMostBytes) return std::string(value);
    FailWith("ERR the query is too long: its words and tags may take 64 KiB from PARAMS");
    return {};
  }
  double Number() {
    const bool is_negative = Take("-");
    const std::string text = Value();
    const auto number = ParseDouble(text);
    if (!number) Fail(QuotedWord(text) + " is no number");
    Take(",");
    return is_negative ? -number.value_or(0) : number.value_or(0);
  }

  // Clients look for the first two words.
  void Fail(std::string_view reason) {
    FailWith(fmt::format("Syntax error at offset {}: {}", at_, reason));
  }
  void FailWith(std::string_view line) {
    if (error_.empty()) error_ = line;
    at_ = text_.size();
  }
  const std::string& error() const { return error_; }

  static constexpr size_t kMostBytes = 64 << 10;

 private:
  static bool IsIn(std::string_view set, char byte) {
    return set.find(byte) != std::string_view::npos;
  }
  // Leaves out blanks at the end, unless they are escaped.
  template <typename Belongs>
  std::string_view While(Belongs belongs) {
    const std::string_view rest = Rest();
    size_t length = 0;
    for (size_t i = 0; i < rest.size() && (rest[i] == '\\' || belongs(rest[i])); ++i) {
      if (IsIn(kTextBlanks, rest[i])) continue;
      if (rest[i] == '\\' && i + 1 < rest.size()) ++i;
      length = i + 1;
    }
    at_ += length;
    return rest.substr(0, length);
  }

  const std::string_view text_;
  const QuerySettings* const settings_;
  size_t at_ = 0;
  size_t parameter_bytes_ = 0;
  std::string error_;
};

}  // namespace cartwheel
