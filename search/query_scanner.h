// QueryScanner cuts a query into symbols, names and values, and looks up parameters. It keeps the
// first error, and is at its end from then on. Its functions skip blanks before they read. It also
// counts what the query costs.
#pragma once

#include <optional>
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

  // A backslash escapes punctuation and blanks. Before any other byte it stands for itself.
  static std::string WithoutEscapes(std::string_view text) {
    std::string plain;
    for (size_t i = 0; i < text.size(); ++i)
      plain += text[text[i] == '\\' && i + 1 < text.size() && IsEscapable(text[i + 1]) ? ++i : i];
    return plain;
  }

  std::string_view Rest() {
    while (at_ < text_.size() && IsIn(kTextBlanks, text_[at_])) ++at_;
    return text_.substr(at_);
  }
  bool AtEnd() { return Rest().empty(); }
  bool Sees(std::string_view symbol) { return Rest().starts_with(symbol); }
  bool SeesWord() { return !AtEnd() && (IsWordByte(text_[at_]) || text_[at_] == '\\'); }
  bool SeesQuote() { return Sees("\"") || Sees("'"); }
  bool SeesNegativeNumber() { return Sees("-") && IsDigitAt(at_ + 1); }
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

  void RefuseWildcard() {
    if (Sees("w'")) Fail("w'...' is not supported: use a*, *a or *a*");
  }

  // These four keep the escapes.
  std::string_view Word(std::string_view also = {}) {
    const auto word = While([also](char byte) { return IsWordByte(byte) || IsIn(also, byte); });
    if (word.empty()) Fail("expected a word or a number");
    return word;
  }
  // A word with the numbers that are joined to it, such as covid-19, -5 or 3.14.
  std::string_view Compound(std::string_view also) {
    const bool has_sign = SeesNegativeNumber();
    const size_t begin = at_;
    if (has_sign) ++at_;
    Word(also);
    while (IsDigitAt(at_ + 1) && (text_[at_] == '-' || (text_[at_] == '.' && IsDigitAt(at_ - 1)))) {
      ++at_;
      Word(also);
    }
    return text_.substr(begin, at_ - begin);
  }
  // The text between two quotes of one kind. If there is none, it takes nothing.
  std::optional<std::string_view> Quoted() {
    if (!SeesQuote()) return std::nullopt;
    const std::string_view rest = Rest();
    for (size_t i = 1; i < rest.size(); i += rest[i] == '\\' ? 2 : 1) {
      if (rest[i] != rest[0]) continue;
      at_ += i + 1;
      return rest.substr(1, i - 1);
    }
    return std::nullopt;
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

  // The weight bounds the test of one document, which is never sliced. The terms bound the memory.
  void Charge(size_t weight, size_t terms) {
    weight_ += weight;
    terms_ += terms;
    if (weight_ - saved_weight_ > kMostWeight || terms_ > kMostTerms)
      FailWith("ERR the query has too many conditions: split it, or list tags as in {a|b}");
  }
  void Refund(size_t weight) { saved_weight_ += weight; }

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
  static constexpr size_t kMostTerms = 4096;
  static constexpr size_t kHeavyWeight = 32;

 private:
  static constexpr size_t kMostWeight = 512;

  static bool IsEscapable(char byte) {
    return byte == '_' || IsIn(kTextBlanks, byte) ||
           (byte > ' ' && byte <= '~' && !IsWordByte(byte));
  }
  bool IsDigitAt(size_t at) const {
    return at < text_.size() && text_[at] >= '0' && text_[at] <= '9';
  }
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
  size_t weight_ = 0;
  size_t saved_weight_ = 0;
  size_t terms_ = 0;
  std::string error_;
};

}  // namespace cartwheel
